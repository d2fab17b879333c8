# kind creates what is in this file, which must not be empty. One node needs no more than /etc/cni/net.d.
apiVersion: v1
kind: ConfigMap
metadata: {name: no-network-daemon, namespace: kube-system}
