package halfbroken

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
)

const brokersPerZone = 2

// zone returns the rack of a node. Each zone has one of the voters 1 to 3.
func (m member) zone() string { return node.Rack(m.id % node.Nodes) }

// secure gives the members the files of `moldau cluster init`, and the clients the administrator's credentials.
func (s *site) secure(members []node.Member) {
	var addresses, racks []string
	for _, m := range s.members {
		addresses = append(addresses, m.host.Address())
		racks = append(racks, m.host.Address()+"="+m.zone())
	}
	out, err := s.command("cluster", "init", "--with", "none",
		"--hosts", strings.Join(addresses, ","), "--racks", strings.Join(racks, ",")).CombinedOutput()
	if err != nil {
		s.t.Fatalf("cluster init: %v: %s", err, out)
	}
	dir := filepath.Join(s.home, "cluster")
	for i, m := range s.members {
		m.host.Isolate("/etc", "/var/log")
		m.host.Bind(filepath.Join(dir, "hosts", m.host.Address()), "/etc/moldau")
		m.host.Bind(s.t.TempDir(), "/var/log/moldau")
		members[i].Config = "/etc/moldau/server.properties"
	}

	ca, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	s.must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	secrets, err := os.ReadFile(filepath.Join(dir, "secrets.properties"))
	s.must(err)
	_, rest, _ := strings.Cut(string(secrets), "\nadmin.password=")
	password, _, _ := strings.Cut(rest, "\n")
	login := scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()
	s.security = []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(login)}
}

// isolateZone drops the traffic between the victim's zone and the other zones. The clients reach all brokers.
func (s *site) isolateZone() {
	inZone := func(m member) bool { return m.zone() == s.victim.zone() }
	outside := slices.DeleteFunc(slices.Clone(s.members), inZone)
	s.faulty = slices.DeleteFunc(slices.Clone(s.members), func(m member) bool { return !inZone(m) })
	for _, a := range s.faulty {
		for _, b := range outside {
			s.dropBetween(a, b, hosts.Traffic{})
		}
	}
}

func cutOff(s *site) (texts []string) {
	for _, m := range s.faulty {
		texts = append(texts, fmt.Sprintf("Broker %d is running, but is cut off", m.id))
	}
	return texts
}
