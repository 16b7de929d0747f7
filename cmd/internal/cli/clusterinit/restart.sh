#!/bin/sh
# Installs each host's files, and restarts one node at a time. After an interruption, run it again.
# For an upgrade, give the command that upgrades the package on a host:
#   sh restart.sh 'sudo dpkg -i moldau.deb'
set -eu
cd "$(dirname "$0")/@UP@"
upgrade=${1:-}

# The result changes as soon as a restart is queued.
run() { ssh "$host" 'systemctl show moldau -p InvocationID -p Job'; }

for node in @NODES@; do
	id=${node%%=*} host=${node#*=}
	echo "== node $id on $host"
	scp -r "./hosts/$host" "[$host]:"
	ssh -t "$host" "sudo sh $host/install.sh && rm -r $host"
	moldau cluster safe-to-stop "$id" --wait 10m -b @BROKERS@ --command-config admin/client.properties
	before=$(run)
	[ -z "$upgrade" ] || ssh -t "$host" "$upgrade"
	after=$(run)
	# Both commands return when the node has caught up. The second one waits for the restart that the package has begun.
	if [ "$after" = "$before" ]; then
		ssh -t "$host" 'sudo systemctl restart moldau'
	else
		ssh -t "$host" 'sudo systemctl start moldau'
	fi
done
echo "the nodes have restarted and caught up"
