apiVersion: v2
name: isthmus
description: A gateway appliance between NATS regions
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
