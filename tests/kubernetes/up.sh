#!/bin/bash
# Runs a one-node Kubernetes cluster whose state is in the current directory. This script must be
# process 1 of new network, mount, process and UTS namespaces, so that everything stops when it
# exits. It exits on SIGTERM, or with the argument "attached" when its standard input closes.
set -euo pipefail
[[ $$ == 1 ]] || { echo "up.sh must run in its own namespaces" >&2; exit 1; }
trap exit TERM
dir=$PWD
address=10.88.0.1
export KUBECONFIG=$dir/kubeconfig HOME=$dir
mkdir -p cni log sysctl volumes

isolate() {
	hostname node
	mount --make-rshared /
	for path in /run /var/log /var/lib /opt /usr/libexec; do mount -t tmpfs tmpfs $path; done
	echo "nameserver $address" >resolv.conf
	printf '127.0.0.1 localhost\n%s node\n' $address >hosts
	mount --bind resolv.conf /etc/resolv.conf
	mount --bind hosts /etc/hosts

	# The host's cgroups are read-only. crun does not support the hybrid layout.
	if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi
	for path in $(awk '$2 ~ "^/sys/fs/cgroup" { print $2 }' /proc/mounts); do mount -o remount,bind,ro "$path"; done
	# The host's kernel settings are read-only. The settings below net belong to the network namespace.
	mount -o remount,bind,ro /sys
	for path in /proc/sys/*; do [[ $path == /proc/sys/net ]] || mount --bind -o ro "$path" "$path"; done
	# The kubelet insists on these values, so it reads them from files.
	for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
		file=sysctl/$(basename ${setting%=*})
		echo ${setting#*=} >"$file"
		mount --bind "$file" /proc/sys/${setting%=*}
	done

	ip link set lo up
	ip link add cni0 address 02:00:0a:58:00:01 type bridge
	ip address add $address/16 dev cni0
	ip link set cni0 up
	ip route add default dev cni0 # kube-proxy translates the addresses of services; nothing leaves the namespace
}

# The network "outside" has routes only to the node and to load balancers.
connect_outside() {
	ip netns add outside
	ip link add outside type veth peer name eth0 netns outside
	ip address add 10.91.0.1/24 dev outside
	ip link set outside up
	ip -netns outside address add 10.91.0.2/24 dev eth0
	ip -netns outside link set eth0 up
	for target in $address/32 10.90.0.0/16; do ip -netns outside route add $target via 10.91.0.1; done
}

configure() {
	cat >cni/10-pods.conflist <<-END
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
		  "ipam": {"type": "host-local", "subnet": "10.88.0.0/16", "gateway": "$address", "routes": [{"dst": "0.0.0.0/0"}]}}]}
	END
	printf '#!/bin/sh\nexec %s --cgroup-manager=disabled "$@"\n' "$(command -v crun)" >crun
	chmod +x crun
	cat >containerd.toml <<-END
		version = 2
		root = "$dir/containerd"
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "localhost/pause:1"
		disable_cgroup = true
		disable_apparmor = true
		restrict_oom_score_adj = true
		[plugins."io.containerd.grpc.v1.cri".cni]
		bin_dir = "/usr/lib/cni"
		conf_dir = "$dir/cni"
		[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
		runtime_type = "io.containerd.runc.v2"
		options = { BinaryName = "$dir/crun" }
	END
	cat >kubelet.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		readOnlyPort: 0
		healthzPort: 0
		authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		cgroupsPerQOS: false
		enforceNodeAllocatable: []
		failCgroupV1: false
		failSwapOn: false
		protectKernelDefaults: true
		oomScoreAdj: 0
		makeIPTablesUtilChains: false
		hairpinMode: none
		localStorageCapacityIsolation: false
		imageGCHighThresholdPercent: 100
		evictionHard: {memory.available: 1Mi}
		syncFrequency: 10s
		crashLoopBackOff: {maxContainerRestartPeriod: 10s}
		featureGates: {KubeletCrashLoopBackOffMax: true}
		clusterDNS: [$address]
		clusterDomain: cluster.local
		resolvConf: ""
		containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
	END
	cat >Corefile <<-END
		. {
		  bind $address
		  kubernetes cluster.local in-addr.arpa {
		    kubeconfig $KUBECONFIG test
		  }
		}
	END
	cat >storage.yaml <<-END
		apiVersion: storage.k8s.io/v1
		kind: StorageClass
		metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
		provisioner: kubernetes.io/no-provisioner
	END
	openssl genrsa -out accounts.key 2048 2>/dev/null
	token=$(openssl rand -hex 16)
	echo "$token,admin,1,system:masters" >tokens
	cat >kubeconfig <<-END
		apiVersion: v1
		kind: Config
		current-context: test
		clusters: [{name: test, cluster: {server: "https://$address:6443", certificate-authority: "$dir/certs/apiserver.crt"}}]
		users: [{name: test, user: {token: "$token"}}]
		contexts: [{name: test, context: {cluster: test, user: test}}]
	END
}

# daemon NAME ARGUMENTS... starts a program with its own log file.
daemon() { "$@" </dev/null &>"log/$1" & }

# retry COMMAND... waits until a command succeeds. The caller of this script has a timeout.
retry() { until "$@" &>log/retry; do sleep 1; done; }

start() {
	daemon etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
		--listen-peer-urls http://127.0.0.1:2380
	daemon containerd --config containerd.toml
	daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --advertise-address $address --token-auth-file tokens \
		--authorization-mode RBAC --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
		--service-account-issuer test --service-cluster-ip-range 10.89.0.0/16 --kubelet-preferred-address-types InternalIP \
		--feature-gates PodTopologyLabelsAdmission=true
	retry kubectl get --raw /readyz
	# A long grace period keeps the node ready on an overloaded host.
	daemon kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false --service-account-private-key-file accounts.key \
		--root-ca-file certs/apiserver.crt --node-monitor-grace-period 1h --use-service-account-credentials
	daemon kube-scheduler --kubeconfig kubeconfig --secure-port 0 --leader-elect=false
	retry ctr --namespace k8s.io images import pause.tar
	daemon kubelet --config kubelet.yaml --kubeconfig kubeconfig --cert-dir kubelet-certs --node-ip $address --housekeeping-interval 1m \
		--node-labels topology.kubernetes.io/zone=zone-a
	daemon coredns -conf Corefile
	retry kubectl wait --for condition=Ready node/node
	# The zeros leave the limits of connection tracking unchanged.
	daemon kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --cluster-cidr 10.88.0.0/16 --oom-score-adj 0 \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
	retry kubectl apply --filename storage.yaml
	retry kubectl get --raw /readyz --server https://10.89.0.1
}

isolate
connect_outside
configure
if [[ ${1:-} == attached ]]; then
	exec 3<&0
	{ cat <&3 >/dev/null; kill 1; } &
fi
start
touch ready
sleep infinity &
wait $!
