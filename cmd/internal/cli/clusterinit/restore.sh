#!/bin/sh
# Restores a backup on hosts without data. After an interruption, run it again.
set -eu
cd "$(dirname "$0")/@UP@"
hosts=
for node in @NODES@; do
	hosts="$hosts ${node#*=}"
done

for host in $hosts; do
	scp -r "./hosts/$host" "./restore/$host.conf" "[$host]:"
	ssh -t "$host" "sudo sh $host/install.sh --restore ../$host.conf && rm -r $host $host.conf"
done

echo "waiting for the restore; 'journalctl -u moldau' on a host shows its progress"
pending=$hosts
while [ -n "$pending" ]; do
	sleep 2
	rest=
	for host in $pending; do
		state=$(ssh "$host" 'systemctl show moldau -p Job -p ActiveState -p StatusText')
		case $state in
		*Job=[0-9]*) rest="$rest $host" ;;
		*ActiveState=failed* | *ActiveState=inactive*)
			ssh -t "$host" 'sudo journalctl -u moldau -t moldau -n 5 --no-pager -o cat'
			echo "restore.sh: the node on $host has stopped: remove the cause, and run this script again" >&2
			exit 1
			;;
		*StatusText=running*) ;;
		*) rest="$rest $host" ;;
		esac
	done
	pending=$rest
done

for host in $hosts; do
	ssh -t "$host" 'sudo rm -f /etc/systemd/system/moldau.service.d/restore.conf && sudo systemctl daemon-reload'
done
rm -r restore
echo "the restore is complete"
