package hosts

import (
	"fmt"
	"strconv"
	"strings"
)

// AddClientAddress gives the test's own process another address, and returns it as a host. A client that binds its
// sockets to that address can then be told apart from the others.
func (n *Network) AddClientAddress() *Host {
	n.t.Helper()
	n.hosts++
	host := &Host{t: n.t, address: subnet + strconv.Itoa(n.hosts), pid: n.Clients.pid}
	host.ip("address add " + host.address + "/24 dev " + bridge)
	return host
}

// Count makes the kernel count the bytes of the IP packets from one host to another. It returns a function that reads
// the total.
func (n *Network) Count(from, to *Host) (bytes func() int64) {
	n.t.Helper()
	n.rules++
	table := fmt.Sprint("table ip count", n.rules)
	to.Run("nft", fmt.Sprintf("%s { chain input { type filter hook input priority 0; ip saddr %s ip daddr %s counter; }; }", table, from.address, to.address))
	return func() (total int64) {
		n.t.Helper()
		_, counter, _ := strings.Cut(to.Run("nft", "list "+table), " bytes ")
		_, err := fmt.Sscan(counter, &total)
		check(n.t, err)
		return total
	}
}
