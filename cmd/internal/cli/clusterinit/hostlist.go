package clusterinit

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
)

// parseHosts returns the hosts in the values of a list flag. It rejects a file's name and the lines of a hosts
// file, which would be valid lists of the wrong hosts.
func parseHosts(values []string) ([]string, error) {
	for _, value := range values {
		for line := range strings.Lines(value) {
			if namesAddress(line) {
				const format = "%q looks like a line of a hosts file: list each host once, with commas between hosts"
				return nil, fmt.Errorf(format, strings.TrimSpace(line))
			}
		}
	}
	hosts := clikit.SplitNames(values)
	if len(hosts) == 1 && namesFile(hosts[0]) {
		const format = `%s looks like a file: write "$(cat %[1]s)" for its content, or %[1]s. for a host of that name`
		return nil, fmt.Errorf(format, hosts[0])
	}
	for i, name := range hosts {
		hosts[i] = canonicalHost(name)
	}
	return hosts, nil
}

// namesAddress reports whether a line has both addresses and names, with only spaces between them.
func namesAddress(line string) bool {
	isAddress := func(word string) bool {
		_, err := netip.ParseAddr(canonicalHost(word))
		return err == nil
	}
	words := clikit.SplitNames([]string{line})
	names := slices.DeleteFunc(slices.Clone(words), isAddress)
	return !strings.Contains(line, ",") && len(names) > 0 && len(names) < len(words)
}

func namesFile(name string) bool {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		return true
	}
	return slices.Contains([]string{".txt", ".csv", ".ini", ".json", ".yaml", ".yml"}, filepath.Ext(name))
}
