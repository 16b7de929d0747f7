package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/moldau/moldau/bench/connectors"
	"github.com/moldau/moldau/bench/peer"
)

// Each of six jobs warms the same JVM, whose compilers are not counted, so each gets a part of -warm and -warm-max.
const connectorsWarmMin, connectorsWarmMax = 3, 10

// connectors compares connectors and commands with Apache's Connect, Debezium and kcat.
func (s *session) connectors(ctx context.Context) (err error) {
	c := &connectors.Config{
		Cases: s.cases, Rounds: s.rounds, Retries: s.retries, Scale: s.scale, OthersMax: s.othersMax,
		Warm: s.warm, Binary: s.binary, Baseline: s.baselineBinary, Dir: s.data,
	}
	c.Warm.Min /= connectorsWarmMin
	c.Warm.Max = max(c.Warm.Max/connectorsWarmMax, c.Warm.Min)
	java, err := s.findConnectorPeers()
	if err == nil {
		c.Postgres, err = peer.Postgres()
	}
	if err != nil {
		s.logf("SKIPPED: the connectors are not measured without their peers: %v", err)
		return nil
	}
	defer func() { err = errors.Join(err, c.Postgres.Stop(), os.RemoveAll(c.Postgres.Data)) }()
	emit, closeFile, err := s.lines(partConnectors)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	c.Emit = func(r connectors.Result) error {
		s.logf("connectors: %+v", r)
		return emit(r)
	}
	stop, err := s.startConnectorServers(c, java)
	defer stop()
	if err != nil {
		return err
	}
	results, err := c.Run(ctx)
	fmt.Fprintf(s.table, "\nConnectors and commands: CPU time per record, with %s added to each round trip\n", s.delay)
	return errors.Join(err, connectors.Print(s.table, results))
}

func (s *session) findConnectorPeers() (peer.Connect, error) {
	if s.kafka == nil {
		return peer.Connect{}, errors.New(s.kafkaUnavailable)
	}
	_, err := exec.LookPath("kcat")
	if err != nil {
		return peer.Connect{}, err
	}
	return peer.FindConnect(s.root, filepath.Join(s.data, "plugins"))
}

// startConnectorServers starts the broker, the delays and the workers. stop is valid even if it fails.
func (s *session) startConnectorServers(c *connectors.Config, java peer.Connect) (stop func(), err error) {
	var servers []*peer.Server
	var proxies []net.Listener // before the broker and before PostgreSQL
	stop = func() {
		for _, server := range servers {
			server.Kill()
		}
		for _, l := range proxies {
			_ = l.Close() // nothing is buffered
		}
	}
	flags := []string{"--set", "moldau.durability=os", "--set", "group.initial.rebalance.delay.ms=0"}
	for s.delay > 0 && len(proxies) < 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return stop, err
		}
		proxies = append(proxies, l)
	}
	if s.delay > 0 {
		flags = append(flags, "--advertise", proxies[0].Addr().String())
	}
	c.Broker, err = peer.Moldau(s.binary, filepath.Join(s.data, partConnectors), flags...)
	if err != nil {
		return stop, err
	}
	servers = append(servers, c.Broker)
	c.BrokerAddr, c.PostgresAddr = c.Broker.Addr, c.Postgres.Addr
	if s.delay > 0 {
		go peer.Delay(proxies[0], c.Broker.Addr, s.delay)
		go peer.Delay(proxies[1], c.Postgres.Addr, s.delay)
		c.BrokerAddr, c.PostgresAddr = proxies[0].Addr().String(), proxies[1].Addr().String()
	}
	err = s.await(peer.Alone(c.Broker))
	if err != nil {
		return stop, err
	}
	ours, err := peer.MoldauConnect(s.binary, c.BrokerAddr, filepath.Join(s.data, "moldau-worker.properties"))
	if err != nil {
		return stop, err
	}
	servers = append(servers, ours)
	theirs, err := java.Start(c.BrokerAddr, filepath.Join(s.data, "java-worker.properties"))
	if err != nil {
		return stop, err
	}
	servers = append(servers, theirs)
	c.Workers = map[string]*peer.Server{connectors.Moldau: ours, connectors.Peer: theirs}
	return stop, nil
}
