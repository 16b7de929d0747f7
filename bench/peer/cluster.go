package peer

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// Cluster is one or more nodes of one system. Each node is both broker and controller.
type Cluster struct {
	Name  string    // "moldau" or "kafka"
	Nodes []*Server // node I has the id I+1

	starts []func() (*Server, error)
}

// Alone returns a single-node cluster.
func Alone(s *Server) *Cluster { return &Cluster{Name: s.Name, Nodes: []*Server{s}} }

// newCluster starts all nodes without waiting, because no node becomes ready without the others.
func newCluster(name string, starts []func() (*Server, error)) (*Cluster, error) {
	c := &Cluster{Name: name, starts: starts}
	for _, start := range starts {
		s, err := start()
		if err != nil {
			return nil, errors.Join(err, c.Stop())
		}
		c.Nodes = append(c.Nodes, s)
	}
	return c, nil
}

// Addrs returns the addresses of the client listeners.
func (c *Cluster) Addrs() []string { return each(c, func(s *Server) string { return s.Addr }) }

// Guarded returns the addresses of the listeners with TLS and authentication. An entry is empty if
// the node has none.
func (c *Cluster) Guarded() []string { return each(c, func(s *Server) string { return s.Guarded }) }

// PIDs returns the process IDs.
func (c *Cluster) PIDs() []int { return each(c, func(s *Server) int { return s.PID }) }

// Data returns the log directories.
func (c *Cluster) Data() []string { return each(c, func(s *Server) string { return s.Data }) }

func each[T any](c *Cluster, f func(*Server) T) []T {
	out := make([]T, 0, len(c.Nodes))
	for _, s := range c.Nodes {
		out = append(out, f(s))
	}
	return out
}

// awaitEvery is the polling interval of Await.
const awaitEvery = 50 * time.Millisecond

// Await waits until every node lists all nodes in its metadata.
func (c *Cluster) Await(timeout time.Duration) error {
	for _, s := range c.Nodes {
		if err := s.Await(timeout, awaitEvery, func() error { return s.Knows(len(c.Nodes)) }); err != nil {
			return err
		}
	}
	return nil
}

// Knows returns an error unless the node's Metadata response lists n brokers.
func (s *Server) Knows(n int) error {
	w, err := Dial(s.Addr)
	if err != nil {
		return err
	}
	defer w.Close()
	m, err := w.Metadata(false)
	if err != nil {
		return err
	}
	if len(m.Brokers) != n {
		return fmt.Errorf("%d of %d brokers are available", len(m.Brokers), n)
	}
	return nil
}

// Restart starts node i, which must have exited, with the same settings, addresses and directory.
func (c *Cluster) Restart(i int) error {
	s, err := c.starts[i]()
	if err != nil {
		return err
	}
	c.Nodes[i] = s
	return nil
}

// Stop stops a single node gracefully. It kills the nodes of a larger cluster, because the last
// Kafka nodes would wait for the lost quorum.
func (c *Cluster) Stop() error {
	if len(c.Nodes) == 1 {
		return c.Nodes[0].Stop()
	}
	for _, s := range c.Nodes {
		s.Kill()
	}
	return nil
}

// Keep saves the logs of all nodes, and the goroutine dumps of the responsive nodes, to a
// directory.
func (c *Cluster) Keep(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var all error
	for i, s := range c.Nodes {
		stacks := ""
		if s.HTTP != "" {
			var err error
			if stacks, err = s.goroutines(); err != nil {
				stacks = err.Error() // the node may be hung
			}
		}
		all = errors.Join(all, os.WriteFile(filepath.Join(dir, fmt.Sprintf("node-%d.log", i+1)), []byte(s.Log()+"\n\n"+stacks), 0o644))
	}
	return all
}

// stacksTimeout is the timeout for a goroutine dump.
const stacksTimeout = 10 * time.Second

func (s *Server) goroutines() (string, error) {
	c := http.Client{Timeout: stacksTimeout}
	resp, err := c.Get("http://" + s.HTTP + "/debug/pprof/goroutine?debug=2")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	stacks, err := io.ReadAll(resp.Body)
	return string(stacks), err
}

// MoldauCluster starts n nodes on free local ports, with their data in subdirectories of data. It
// passes flags to `moldau start`.
func MoldauCluster(binary, data string, n int, flags ...string) (*Cluster, error) {
	return MoldauClusterUnder(func(int) ([]string, error) { return nil, nil }, binary, data, n, flags...)
}

// MoldauClusterUnder is like MoldauCluster, but prefixes each node's command with a wrapper that
// execs it.
func MoldauClusterUnder(under func(i int) ([]string, error), binary, data string, n int, flags ...string) (*Cluster, error) {
	addrs, err := ports.Reserve(3 * n)
	if err != nil {
		return nil, err
	}
	clients, controllers, http := addrs[:n], addrs[n:2*n], addrs[2*n:]
	starts := make([]func() (*Server, error), n)
	for i := range n {
		dir := filepath.Join(data, fmt.Sprint(i+1))
		before, err := under(i)
		if err != nil {
			return nil, err
		}
		command := append(append(before, binary, "start", "--node-id", fmt.Sprint(i+1), "--data", dir, "--voters", voters(controllers),
			"--listen", clients[i], "--controller-listen", controllers[i], "--http", http[i]), flags...)
		starts[i] = func() (*Server, error) {
			return Start(Spec{Name: "moldau", Addr: clients[i], HTTP: http[i], Data: dir, Command: command})
		}
	}
	return newCluster("moldau", starts)
}

// voters formats the controller addresses as controller.quorum.voters.
func voters(controllers []string) string {
	var out []string
	for i, addr := range controllers {
		out = append(out, fmt.Sprintf("%d@%s", i+1, addr))
	}
	return strings.Join(out, ",")
}
