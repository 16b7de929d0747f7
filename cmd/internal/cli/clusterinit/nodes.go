package clusterinit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
)

// nodes connects to the running nodes. It signs in as the nodes' user, because the administrator's password can
// differ from the generated one.
type nodes struct {
	renderer
	*rotation
	timeout time.Duration
}

func (n nodes) connector(user, mechanism, password string) (*admin.Connector, error) {
	seeds := strings.Split(n.brokers(), ",")
	return admin.NewConnector(admin.Config{Seeds: seeds, Timeout: n.timeout, Properties: map[string]string{
		"security.protocol": "SASL_SSL", "ssl.truststore.type": "PEM", "ssl.truststore.certificates": n.trusted,
		"sasl.mechanism": mechanism, "sasl.jaas.config": admin.JAASConfig(user, password),
	}})
}

// asNode returns a connector with a password that all nodes accept in the current stage.
func (n nodes) asNode() (*admin.Connector, error) {
	if n.Stage == idle || n.Stage == starting {
		return n.connector(nodeUser, usualMechanism, n.Old[nodeKey])
	}
	return n.connector(nodeUser, interimMechanism, n.New[nodeKey])
}

// reports describes the nodes of all hosts.
func (n nodes) reports(ctx context.Context) []hostReport {
	all := make([]hostReport, len(n.Hosts))
	var requests sync.WaitGroup
	for i, h := range n.Hosts {
		requests.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, n.timeout)
			defer cancel()
			all[i].host = h
			err := n.inspect(ctx, &all[i])
			if err != nil {
				all[i].problem = err.Error()
			}
		})
	}
	requests.Wait()
	return all
}

func (n nodes) inspect(ctx context.Context, r *hostReport) error {
	listener := n.address(r.host, controllerPort)
	if r.isBroker() {
		listener = n.address(r.host, clientPort)
	}
	presented, err := n.certificate(ctx, listener)
	if err != nil {
		return err
	}
	r.hasNewCertificate = slices.ContainsFunc(certificates([]byte(n.Keystores[r.Name])), presented.Equal)
	settings, err := n.settings(ctx, listener, r.ID)
	if err != nil {
		return err
	}
	suffix, isKnown := settings[suffixProperty]
	if !isKnown {
		return fmt.Errorf("node %d runs a version before 0.6.0: upgrade it first", r.ID)
	}
	r.isInterim = suffix == interimSuffix
	if r.isInterim {
		return nil
	}
	return checkSettings(settings)
}

// checkSettings rejects the edits of server.properties with which a rotation would lock the node out.
func checkSettings(settings map[string]string) error {
	const remedy = "restore the generated value, and restart the node"
	for _, name := range []string{"sasl.mechanism.inter.broker.protocol", "sasl.mechanism.controller.protocol"} {
		if !strings.EqualFold(settings[name], usualMechanism) {
			return fmt.Errorf("%s must be %s: %s", name, usualMechanism, remedy)
		}
	}
	if !strings.Contains(strings.ToUpper(settings["sasl.enabled.mechanisms"]), interimMechanism) {
		return fmt.Errorf("sasl.enabled.mechanisms must include %s: %s", interimMechanism, remedy)
	}
	return nil
}

func (n nodes) certificate(ctx context.Context, listener string) (*x509.Certificate, error) {
	roots := x509.NewCertPool()
	for _, c := range certificates([]byte(n.trusted)) {
		roots.AddCert(c)
	}
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots}}
	conn, err := dialer.DialContext(ctx, "tcp", listener)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0], nil
}

// settings returns the configuration with which a node runs. The listener can be that of a controller.
func (n nodes) settings(ctx context.Context, listener string, id int) (map[string]string, error) {
	connector, err := n.asNode()
	if err != nil {
		return nil, err
	}
	client, err := connector.Open([]string{listener})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(id)},
	}
	resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return nil, fmt.Errorf("sign in to %s as %s: %w", listener, nodeUser, err)
	}
	settings := map[string]string{}
	for _, resource := range resp.Resources {
		if resource.ErrorCode != 0 {
			return nil, fmt.Errorf("describe node %d at %s: %w", id, listener, kerr.ErrorForCode(resource.ErrorCode))
		}
		for _, entry := range resource.Configs {
			settings[entry.Name] = ""
			if entry.Value != nil {
				settings[entry.Name] = *entry.Value
			}
		}
	}
	return settings, nil
}
