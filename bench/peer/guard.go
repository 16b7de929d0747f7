package peer

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/secure"
)

// Guard secures a node of either system with the same settings: a second listener with TLS and
// authentication, an authorizer, and the ACLs that Allow creates. Clients of the first listener
// have all permissions.
type Guard struct {
	keys      string // file with the nodes' key and certificate
	authority string // file with the CA's certificate
	token     string // file with MetricsToken
	tls       *tls.Config
}

// The SASL users. Each password equals the user name.
const (
	Driver = "driver"
	Greedy = "greedy"
)

// MetricsToken is the bearer token for the profiles of a secured cluster.
const MetricsToken = "the-token-of-the-benchmark-for-profiles"

// certificateLifetime is the validity period of the certificates.
const certificateLifetime = 24 * time.Hour

// NewGuard creates a CA and writes a node certificate to a directory.
func NewGuard(dir string) (*Guard, error) {
	now := time.Now()
	authority, err := secure.NewAuthority(rand.Reader, "bench", now, certificateLifetime)
	if err != nil {
		return nil, err
	}
	keys, err := authority.Issue(rand.Reader, "node", []string{"127.0.0.1"}, now, certificateLifetime)
	if err != nil {
		return nil, err
	}
	g := &Guard{keys: filepath.Join(dir, "node.pem"), tls: &tls.Config{RootCAs: x509.NewCertPool()}}
	g.tls.RootCAs.AppendCertsFromPEM(authority.Certificate())
	g.authority = filepath.Join(dir, "ca.pem")
	g.token = filepath.Join(dir, "metrics.token")
	return g, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(g.keys, keys, 0o600),
		os.WriteFile(g.authority, authority.Certificate(), 0o644), os.WriteFile(g.token, []byte(MetricsToken), 0o600))
}

// settings returns the properties for a node of either system, given the addresses of its
// plaintext, secured and controller listeners.
func (g *Guard) settings(addrs []string) []string {
	users := ""
	for _, user := range []string{Driver, Greedy} {
		users += fmt.Sprintf(" user_%s=%q", user, user)
	}
	return []string{
		fmt.Sprintf("listeners=PLAINTEXT://%s,GUARDED://%s,CONTROLLER://%s", addrs[0], addrs[1], addrs[2]),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,GUARDED:SASL_SSL,CONTROLLER:PLAINTEXT", "controller.quorum.voters=1@" + addrs[2],
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + g.keys, "sasl.enabled.mechanisms=PLAIN",
		`listener.name.guarded.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node"` + users + ";",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	}
}

// guardAddrs is the number of addresses of a secured node.
const guardAddrs = 3

// Moldau starts a secured Moldau node.
func (g *Guard) Moldau(binary, data string) (*Server, error) {
	addrs, err := ports.Reserve(guardAddrs + 1)
	if err != nil {
		return nil, err
	}
	command := []string{binary, "start", "--data", data, "--http", addrs[guardAddrs]}
	for _, s := range g.settings(addrs) {
		command = append(command, "--set", s)
	}
	s, err := Start(Spec{Name: "moldau", Addr: addrs[0], HTTP: addrs[guardAddrs], Data: data, Command: command})
	if err == nil {
		s.Guarded = addrs[1]
	}
	return s, err
}

// Kafka starts a secured Kafka node.
func (g *Guard) Kafka(k Kafka, data string) (*Server, error) {
	addrs, err := ports.Reserve(guardAddrs)
	if err != nil {
		return nil, err
	}
	s, err := k.StartSet(data, g.settings(addrs)...)
	if err == nil {
		s.Addr, s.Guarded = addrs[0], addrs[1]
	}
	return s, err
}

// As returns the options for a client that authenticates as user.
func (g *Guard) As(user string) []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(g.tls), kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism())}
}

// Dial connects to a secured listener and authenticates as user.
func (g *Guard) Dial(addr, user string) (*Wire, error) {
	conn, err := tls.Dial("tcp", addr, g.tls)
	if err != nil {
		return nil, err
	}
	w := &Wire{conn: conn}
	hello, proof := kmsg.NewPtrSASLHandshakeRequest(), kmsg.NewPtrSASLAuthenticateRequest()
	hello.Version, hello.Mechanism = 1, "PLAIN"
	proof.Version, proof.SASLAuthBytes = 1, []byte(strings.Join([]string{"", user, user}, "\x00"))
	_, err = w.Ask(hello)
	if err == nil {
		var resp kmsg.Response
		if resp, err = w.Ask(proof); err == nil && resp.(*kmsg.SASLAuthenticateResponse).ErrorCode != 0 {
			err = fmt.Errorf("authentication failed for %s", user)
		}
	}
	if err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Allow creates ACLs that let all users access topics and groups. It uses the node's plaintext
// listener.
func (g *Guard) Allow(s *Server) error {
	w, err := Dial(s.Addr)
	if err != nil {
		return err
	}
	defer w.Close()
	request := kmsg.NewPtrCreateACLsRequest()
	request.Version = 1
	for _, user := range []string{Driver, Greedy} {
		for of, name := range map[kmsg.ACLResourceType]string{kmsg.ACLResourceTypeTopic: "*", kmsg.ACLResourceTypeGroup: "*", kmsg.ACLResourceTypeCluster: "kafka-cluster"} {
			rule := kmsg.NewCreateACLsRequestCreation()
			rule.ResourceType, rule.ResourceName, rule.ResourcePatternType = of, name, kmsg.ACLResourcePatternTypeLiteral
			rule.Principal, rule.Host, rule.Operation, rule.PermissionType = "User:"+user, "*", kmsg.ACLOperationAll, kmsg.ACLPermissionTypeAllow
			request.Creations = append(request.Creations, rule)
		}
	}
	resp, err := w.Ask(request)
	if err != nil {
		return err
	}
	for _, made := range resp.(*kmsg.CreateACLsResponse).Results {
		if made.ErrorCode != 0 {
			return fmt.Errorf("cannot create an ACL: error code %d", made.ErrorCode)
		}
	}
	return nil
}
