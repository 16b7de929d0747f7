#!/bin/sh
# Creates the user that the node runs as, and its directories for data and for the audit log.
set -e
getent group moldau >/dev/null || groupadd --system moldau
getent passwd moldau >/dev/null ||
	useradd --system --gid moldau --home-dir /var/lib/moldau --no-create-home --shell /usr/sbin/nologin moldau
for dir in /var/lib/moldau /var/log/moldau; do
	[ -d "$dir" ] || install -d -o moldau -g moldau -m 0750 "$dir"
done
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if [ -e /run/moldau-hold-restart ]; then # restart.sh first checks that the node is safe to stop
		echo "moldau: the package does not restart the node, because /run/moldau-hold-restart exists"
	else
		systemctl try-restart --no-block moldau.service # after an upgrade; the node may have to wait for other nodes
	fi
fi
if ! [ -d /run/systemd/system ] || ! systemctl is-enabled --quiet moldau.service; then
	echo "moldau: the configuration is in /etc/moldau/server.properties; start the node with: systemctl enable --now moldau"
fi
