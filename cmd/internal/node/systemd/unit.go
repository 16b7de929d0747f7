package systemd

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode"
)

// stateDirectory is the directory that StateDirectory=moldau creates.
const stateDirectory = "/var/lib/moldau"

// Unit describes the service unit of a node. The zero value is the unit of the packages.
type Unit struct {
	Program          string   // default /usr/bin/moldau
	Config           string   // default /etc/moldau/server.properties
	Arguments        []string // additional flags of the start command
	WorkingDirectory string   // default /var/lib/moldau
	EnvironmentFile  string   // default /etc/moldau/environment; the file need not exist
	User             string   // also the group; default moldau
	Mount            string   // a directory whose file system must be mounted before the node starts
}

// Render returns the content of the unit file.
func (u Unit) Render() ([]byte, error) { return u.render(unitFormat) }

// Once returns a drop-in that starts the node with the Arguments, and leaves it stopped if it fails.
func (u Unit) Once() ([]byte, error) {
	return u.render("[Service]\nExecStart=\nExecStart=%[4]s\nRestart=no\n")
}

func (u Unit) render(format string) ([]byte, error) {
	program, config := cmp.Or(u.Program, "/usr/bin/moldau"), cmp.Or(u.Config, "/etc/moldau/server.properties")
	directory, environment := cmp.Or(u.WorkingDirectory, stateDirectory), cmp.Or(u.EnvironmentFile, "/etc/moldau/environment")
	for _, p := range []string{program, config, directory, environment, cmp.Or(u.Mount, "/")} {
		// systemd has no escape for these characters in the paths of some directives.
		if !path.IsAbs(p) || strings.ContainsAny(p, `"'\$*?[`) || strings.ContainsFunc(p, unicode.IsControl) || p != strings.TrimSpace(p) {
			return nil, fmt.Errorf("invalid path %q for a systemd unit: must be absolute, without quotes, backslashes, wildcards or $", p)
		}
	}
	user := cmp.Or(u.User, "moldau")
	if !regexp.MustCompile(`^\w[\w.-]*$`).MatchString(user) {
		return nil, fmt.Errorf("invalid user name %q for a systemd unit", user)
	}
	var command []string
	for _, argument := range append([]string{program, "start", "--config", config}, u.Arguments...) {
		command = append(command, quote(argument))
	}
	literal := strings.NewReplacer("%", "%%").Replace // % starts a specifier
	mount := ""
	if u.Mount != "" {
		mount = "RequiresMountsFor=" + literal(quote(u.Mount)) + "\n"
	}
	start := literal(strings.Join(command, " "))
	return fmt.Appendf(nil, format, user, literal(directory), literal(environment), start, mount), nil
}

// quote returns an argument as one word of a command line (systemd.syntax(7)).
func quote(argument string) string {
	if regexp.MustCompile(`^[\w/=:,.@+%-]+$`).MatchString(argument) {
		return argument
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", "$$", "\n", `\n`, "\r", `\r`).Replace(argument) + `"`
}

const unitFormat = `[Unit]
Description=Moldau, an Apache Kafka-compatible broker
Documentation=https://github.com/moldau/moldau
After=network-online.target
Wants=network-online.target
%[5]s# A start can wait indefinitely for other nodes. With the default dependencies, the boot would wait for it.
DefaultDependencies=no
Requires=sysinit.target
After=sysinit.target basic.target
Conflicts=shutdown.target
Before=shutdown.target

[Service]
User=%[1]s
Group=%[1]s
StateDirectory=moldau
StateDirectoryMode=0750
LogsDirectory=moldau
LogsDirectoryMode=0750
WorkingDirectory=%[2]s
# An optional file with NAME=value lines, such as VAULT_TOKEN or the keys of an object store.
EnvironmentFile=-%[3]s
ExecStart=%[4]s
# A start completes when the node has caught up. "systemctl status" shows what the node is waiting for.
Type=notify
TimeoutStartSec=infinity
Restart=on-failure
RestartSec=2
# A controlled shutdown stops the services, transfers partition leadership and syncs the logs.
KillMode=mixed
TimeoutStopSec=90
# If the kernel kills a service for its memory use, the node keeps running and restarts the service.
OOMPolicy=continue
LimitNOFILE=1048576
UMask=0027

# Sandboxing. log.dirs may be anywhere except in /usr, /boot and /etc. PrivateTmp is off because Kafka's
# sample server.properties stores data in /tmp, and systemd deletes a private /tmp when the service stops.
CapabilityBoundingSet=
LockPersonality=true
MemoryDenyWriteExecute=true
NoNewPrivileges=true
PrivateDevices=true
ProtectClock=true
ProtectControlGroups=true
ProtectHostname=true
ProtectKernelLogs=true
ProtectKernelModules=true
ProtectKernelTunables=true
ProtectProc=invisible
ProtectSystem=full
RemoveIPC=true
RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
RestrictNamespaces=true
RestrictRealtime=true
RestrictSUIDSGID=true
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
`
