#!/bin/bash
# node.sh DIR DEBIAN KUBERNETES: runs a Kubernetes node with its control plane. Run it as the first process of its own
# PID, mount and UTS namespaces, in a private network namespace: all ends with it, and the ports can be fixed.
#   DIR         has images/NAME.tar for each image, and the file hosts for the cluster's DNS. It gets kubeconfig and the logs.
#   DEBIAN      is a root folder with containerd, the CNI plugins and nft.
#   KUBERNETES  is a conda environment with Kubernetes, etcd and CoreDNS.
set -euo pipefail
dir=$1 debian=$2 kubernetes=$3 address=10.1.0.1 pods=10.244.0.0/24
cd "$dir"
start() { "$@" >"$1.log" 2>&1 & }
await() { until "$@" >/dev/null 2>&1; do sleep 0.5; done; }
openssl genrsa -out accounts.key 2048

# The machine keeps its files and its settings.
mount --make-rshared /
mount --bind "$debian/usr" /usr
PATH=$kubernetes/bin:/usr/sbin:/usr/bin
for folder in /run /var/lib /var/log; do mount -t tmpfs node $folder; done
mkdir /run/sys
mount -t sysfs node /run/sys
mount --bind /run/sys/class/net /sys/class/net
for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}; do
  cat "/proc/sys/$setting" >"/run/${setting##*/}"
  mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
done
hostname node

# Pods are routed, not bridged, so that all their packets pass nftables.
ip link set lo up
ip link add node up type bridge
ip address add $address/16 dev node
ip route add default dev node
echo 1 >/proc/sys/net/ipv4/ip_forward
mkdir cni
cat >cni/pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [
  { "type": "ptp", "ipam": { "type": "host-local", "subnet": "$pods", "routes": [{ "dst": "0.0.0.0/0" }] } } ] }
END

echo secret,admin,1,system:masters >tokens.csv
cat >kubeconfig <<END
clusters: [{ name: test, cluster: { server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true } }]
users: [{ name: test, user: { token: secret } }]
contexts: [{ name: test, context: { cluster: test, user: test } }]
current-context: test
END
chmod 600 kubeconfig
export KUBECONFIG=$dir/kubeconfig
start etcd --data-dir=/var/lib/etcd
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$address --cert-dir=/run/api-server \
  --token-auth-file=tokens.csv --service-cluster-ip-range=10.96.0.0/24 --kubelet-preferred-address-types=InternalIP \
  --service-account-issuer=test --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key

cat >containerd.toml <<END
version = 2
state = "$dir/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.example.com/pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$dir/cni" }
END
start containerd --config=containerd.toml
await ctr version
find images -name '*.tar' -printf '%P\n' | while read -r file; do
  ctr --namespace=k8s.io images import --index-name="${file%.tar}" "images/$file"
done

await kubectl get --raw=/readyz
start kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
start kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
cat >Corefile <<END
. {
  bind $address
  hosts hosts example.com
  kubernetes cluster.local {
    kubeconfig kubeconfig test
  }
}
END
start coredns
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ""
# Changed secrets reach the pods at this interval.
syncFrequency: 10s
# The machine is not the kubelet's to manage.
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: { memory.available: 1Mi }
failSwapOn: false
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
oomScoreAdj: 0
END
start kubelet --config=kubelet.yaml --kubeconfig=kubeconfig --node-ip=$address
await kubectl wait --for=condition=Ready node/node
start kube-proxy --kubeconfig=kubeconfig --proxy-mode=nftables --cluster-cidr=$pods --oom-score-adj=0 \
  --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
# Without this label, pods that must not share a node can all run here.
kubectl label node/node kubernetes.io/hostname-
echo "the node is ready"
wait
