#!/bin/sh
# Installs the files of this directory in /etc/moldau, and starts the node. Run it as root.
# You can run it again with new files. It never restarts a node that is running, except for a restore.
set -eu
cd "$(dirname "$0")"
fail() { echo "install.sh: $*" >&2; exit 1; }

[ "$(id -u)" = 0 ] || fail "run this script as root"
[ -x /usr/bin/moldau ] || fail "install the Moldau package first, or copy the binary to /usr/bin/moldau"
[ ! -e /var/lib/moldau/meta.properties ] || fail "/var/lib/moldau has the data of another node"
[ $# = 0 ] || [ "$1" = --restore ] || fail "unknown argument: $1"
restore=${2:-}
restoring=/etc/systemd/system/moldau.service.d/restore.conf
# This directory has the files as they were installed, which reveals later edits on this host.
installed=/etc/moldau/.installed

property() { cat "$1" 2>/dev/null | sed -n "s/^$2 *= *//p" | tail -n 1 | tr -d '\r'; }
logs=$(property server.properties 'log\.dirs' | tr , ' ')
data=
for dir in $logs; do
	[ ! -e "$dir/meta.properties" ] || data=$dir
done
if [ -z "$restore" ] && [ -e $restoring ]; then
	fail "a restore is unfinished: run its restore.sh again, or abandon it by deleting $restoring"
elif [ -n "$restore" ] && [ -n "$data" ] && [ ! -e $restoring ] && ! cmp -s "$restore" $installed/restore.conf; then
	fail "a restore needs a host without data: run 'systemctl stop moldau', move $logs away, and keep it until you have checked the result"
elif [ -n "$data" ] && [ -e /etc/moldau/identity ]; then
	cmp -s identity /etc/moldau/identity || fail "this host has the data of another node or cluster: compare identity with /etc/moldau/identity"
fi

getent group moldau >/dev/null || groupadd --system moldau
getent passwd moldau >/dev/null || useradd --system --gid moldau --home-dir /var/lib/moldau --no-create-home --shell /usr/sbin/nologin moldau

install -d -m 0700 $installed
for dir in $logs $(property sql.properties 'ksql\.streams\.state\.dir'); do
	# systemd creates /var/lib/moldau. Below another directory, the node could not create its own.
	case $dir in /var/lib/moldau/*) ;; /*) [ -d "$dir" ] || install -d -o moldau -g moldau -m 0750 "$dir" ;; esac
done

# put FILE TARGET OWNER MODE replaces a file atomically, because the node may be reading it.
changed=
put() {
	if cmp -s "$1" "$2"; then
		:
	elif [ -e "$2" ] && cmp -s "$1" "$installed/$1"; then
		echo "kept $2, which has been edited on this host; to undo the edit, delete it and run this script again"
	else
		if [ -e "$2" ] && [ -e "$installed/$1" ] && ! cmp -s "$2" "$installed/$1"; then
			cp "$2" "$installed/$1.edited"
			echo "warning: replaced $2, which had been edited on this host; the edited file is $installed/$1.edited" >&2
		fi
		install -D -o "$3" -g "$3" -m "$4" "$1" "$2.new"
		mv "$2.new" "$2"
		case $1 in node.pem | logrotate.conf) ;; *) changed="$changed $1" ;; esac
	fi
	cp "$1" "$installed/$1"
}
for file in *; do
	case $file in
	install.sh) ;;
	*.new) echo "warning: skipped $file: merge it into ${file%.new}, and delete it" >&2 ;;
	moldau.service) put "$file" /etc/systemd/system/moldau.service root 0644 ;;
	logrotate.conf) put "$file" /etc/logrotate.d/moldau root 0644 ;;
	ca.pem | identity) put "$file" "/etc/moldau/$file" root 0644 ;;
	*) put "$file" "/etc/moldau/$file" moldau 0600 ;;
	esac
done

if [ -n "$restore" ]; then
	action=start
	cmp -s "$restore" $restoring && [ -z "$changed" ] || action=restart
	install -D -m 0644 "$restore" $restoring
	cp "$restore" $installed/restore.conf
	systemctl daemon-reload
	systemctl enable --quiet moldau
	systemctl $action --no-block moldau
	echo "started the restore"
	exit
fi

systemctl daemon-reload
show() { systemctl show moldau --value -p "$1"; }
case $(show ActiveState)/$(show SubState) in
inactive/* | failed/* | */auto-restart*)
	echo "starting the node; if this takes long, 'systemctl status moldau' shows what it is waiting for"
	systemctl enable --quiet moldau
	systemctl restart moldau
	echo "started the node (status: $(show StatusText)); its log is in: journalctl -u moldau"
	;;
activating/*)
	echo "the node is still starting: $(show StatusText)"
	[ -z "$changed" ] || echo "installed$changed; this start does not use them, so run: systemctl restart moldau"
	;;
*)
	if [ -n "$changed" ]; then
		echo "installed$changed; the node needs a restart, which restart.sh in the cluster's directory performs safely"
	else
		echo "this run needs no restart; the node loads a new certificate within ten seconds"
	fi
	;;
esac
