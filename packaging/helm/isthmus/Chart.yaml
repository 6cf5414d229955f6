apiVersion: v2
name: isthmus
description: A gateway appliance between NATS regions
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
