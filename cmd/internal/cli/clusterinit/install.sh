#!/bin/sh
# Installs the files of this directory in /etc/moldau, and starts the node. Run it as root.
# You can run it again with new files. It never restarts a node that is running.
set -eu
cd "$(dirname "$0")"
fail() { echo "install.sh: $*" >&2; exit 1; }

[ "$(id -u)" = 0 ] || fail "run this script as root"
[ -x /usr/bin/moldau ] || fail "install the Moldau package first, or copy the binary to /usr/bin/moldau"
[ ! -e /var/lib/moldau/meta.properties ] || fail "/var/lib/moldau has the data of another node"
if [ -e /var/lib/moldau/data/meta.properties ] && [ -e /etc/moldau/identity ]; then
	cmp -s identity /etc/moldau/identity || fail "this host has the data of another node or cluster: compare identity with /etc/moldau/identity"
fi

getent group moldau >/dev/null || groupadd --system moldau
getent passwd moldau >/dev/null || useradd --system --gid moldau --home-dir /var/lib/moldau --no-create-home --shell /usr/sbin/nologin moldau

# This directory has the files as they were installed, which reveals later edits on this host.
installed=/etc/moldau/.installed
install -d -m 0700 $installed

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

systemctl daemon-reload
if ! systemctl is-active --quiet moldau; then
	echo "starting the node; if this takes long, 'systemctl status moldau' shows what it is waiting for"
	systemctl enable --now moldau
	echo "started the node; its log is in: journalctl -u moldau"
elif [ -n "$changed" ]; then
	echo "installed$changed; to apply the change, check 'moldau cluster safe-to-stop', and run: systemctl restart moldau"
else
	echo "this run needs no restart; the node loads a new certificate within ten seconds"
fi
