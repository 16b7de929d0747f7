#!/bin/sh
# Installs each host's files, and restarts one node at a time. After an interruption, run it again.
# For an upgrade, give the command that upgrades the package on a host:
#   sh restart.sh 'sudo dpkg -i moldau.deb'
set -eu
cd "$(dirname "$0")/@UP@"
upgrade=${1:-}

# The result changes as soon as a restart is queued.
run() { ssh "$host" 'systemctl show moldau -p InvocationID -p Job'; }
await_safety() { moldau cluster safe-to-stop "$id" --wait 10m -b @BROKERS@ --command-config admin/client.properties; }
# While this file exists, the package leaves the restart to this script. Another node can fail during a download.
hold=/run/moldau-hold-restart

for node in @NODES@; do
	id=${node%%=*} host=${node#*=}
	echo "== node $id on $host"
	scp -r "./hosts/$host" "[$host]:"
	ssh -t "$host" "sudo sh $host/install.sh && rm -r $host"
	await_safety
	before=$(run)
	[ -z "$upgrade" ] || ssh -t "$host" "trap 'sudo rm -f $hold' EXIT; sudo touch $hold && ($upgrade
)"
	after=$(run)
	# Both commands return when the node has caught up. The second one waits for the restart that an older package has begun.
	if [ "$after" = "$before" ]; then
		[ -z "$upgrade" ] || await_safety
		ssh -t "$host" 'sudo systemctl restart moldau'
	else
		ssh -t "$host" 'sudo systemctl start moldau'
	fi
done
echo "the nodes have restarted and caught up"
