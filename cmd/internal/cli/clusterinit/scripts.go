package clusterinit

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
)

const restartFile = "restart.sh"

var (
	//go:embed install.sh
	installScript string
	//go:embed restart.sh
	restartScript string
	//go:embed restore.sh
	restoreScript string
)

// script fills in a script for the administrator's machine. up leads from its directory to that of the cluster.
func (r renderer) script(template string, hosts []host, up string) file {
	var nodes []string
	for _, h := range controllersLast(hosts) {
		nodes = append(nodes, fmt.Sprint(h.ID, "=", h.Name))
	}
	values := strings.NewReplacer("@NODES@", strings.Join(nodes, " "), "@UP@", up,
		"@BROKERS@", clikit.ShellQuote(r.addresses(r.where(host.isBroker))))
	return file{values.Replace(template), executable}
}

// controllersLast orders hosts for their start. Otherwise the services of the first broker would run before there are
// enough brokers for their topics.
func controllersLast(hosts []host) []host {
	isController := func(h host) bool { return !h.isBroker() }
	brokers := slices.DeleteFunc(slices.Clone(hosts), isController)
	return append(brokers, slices.DeleteFunc(slices.Clone(hosts), host.isBroker)...)
}
