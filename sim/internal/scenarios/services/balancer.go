package services

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/balancer"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	balancerPort = 9090
	// doomedBroker may die permanently, and joiningBroker starts late. Neither is a voter.
	doomedBroker, joiningBroker = 4, 5
	// balancerHistory is the number of ended tasks that the balancer lists.
	balancerHistory = 25
)

// Balancers runs two instances of the balancer with a cluster.
func Balancers() harness.Scenario {
	return harness.Scenario{
		Name: "balancer", Libraries: true,
		About: "a broker joins and another may die while two balancers and the brokers are killed and paused: the new broker is filled, the dead broker is emptied, every accepted task ends, and no throttle remains",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.FiveNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			topics := draws.ReplicatedTopics(d.Rand, 1, 3, 2)
			topics[0].Partitions = 6
			return harness.Plan{
				Nodes: nodes, Later: 1, Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-delay", "disk-slow"), Resettle: resettle,
				Clients: draws.Clients(d.Rand, draws.Writer),
				Script:  disruptBalancers,
			}
		},
	}
}

func disruptBalancers(s *harness.Stage) {
	user := &balancerUser{dead: s.Rand.IntN(2) == 0, requests: s.Rand.IntN(4), unsettled: errors.New("the cluster was not checked")}
	nodes := s.World.Nodes()
	for _, n := range nodes[:draws.FiveNodes.Voters] {
		user.seeds = append(user.seeds, n.Address())
	}
	defer s.Keep([]*world.Node{s.World.Node(doomedBroker)})()
	var hosts []*world.Host
	for _, name := range []string{"b1", "b2"} {
		hosts = append(hosts, s.World.AddHost(name, func(ctx context.Context, on world.Seams) error { return runBalancer(ctx, on, user.seeds) }))
		user.urls = append(user.urls, fmt.Sprintf("http://%s:%d", name, balancerPort))
	}
	desk := s.World.AddHost("u1", user.run)
	harness.StartHosts(append(hosts, desk)...)
	s.World.Sleep(s.Between(time.Second, 5*time.Second), nil)
	s.Start(s.World.Node(joiningBroker))
	if user.dead {
		s.World.Trace("inject", "balancer: n4 dies")
		s.World.Node(doomedBroker).Kill()
	}
	for s.Next(s.Between(time.Second, 5*time.Second)) {
		if s.Rand.IntN(4) == 0 {
			s.RestartOne(nodes[:draws.FiveNodes.Voters])
		} else {
			disruptHost(s, draws.OneOf(s.Rand, hosts...))
		}
	}
	fault.Heal(s.World)
	harness.StopHosts(s, 20*time.Minute, append([]*world.Host{desk}, hosts...)...)
	if user.dead {
		s.Start(s.World.Node(doomedBroker))
	}
	s.Leave(history.Leftover{What: "accepted tasks of the balancer that were lost", Count: user.lost})
	if user.unsettled != nil {
		s.Leave(history.Leftover{What: "clusters that the balancer did not settle: " + user.unsettled.Error(), Count: 1})
	}
}

func runBalancer(ctx context.Context, on world.Seams, seeds []string) error {
	return hosted.RunService(ctx, on, balancer.Service(), hosted.Log(on, slog.LevelInfo), []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(seeds, ",")}, {Name: "listeners", Value: fmt.Sprintf("http://:%d", balancerPort)},
		{Name: "metric.sampling.interval.ms", Value: "2000"}, {Name: "broker.failure.self.healing.threshold.ms", Value: "6000"},
		{Name: "moldau.balancer.new.broker.delay.ms", Value: "1000"}, {Name: "moldau.balancer.backoff.ms", Value: "5000"},
		{Name: "moldau.balancer.session.timeout.ms", Value: "6000"}, {Name: "num.concurrent.partition.movements.per.broker", Value: "2"},
	})
}

// balancerUser sends rebalance requests to both instances at the same time. At the end of the run, it
// waits until the cluster has settled.
type balancerUser struct {
	seeds, urls []string
	dead        bool // doomedBroker dies
	requests    int  // the number of rounds of requests
	client      *http.Client

	mu        sync.Mutex
	accepted  []string // task IDs
	lost      int64
	unsettled error
}

func (u *balancerUser) run(ctx context.Context, on world.Seams) error {
	u.client = &http.Client{Transport: &http.Transport{DialContext: on.Net.Dial}, Timeout: longTimeout}
	defer u.client.CloseIdleConnections()
	for round := 0; round < u.requests && on.Clock.Sleep(4*time.Second, ctx.Done()); round++ {
		var all sync.WaitGroup
		for _, url := range u.urls {
			all.Go(func() {
				if id, err := u.call(on, http.MethodPost, url+"/kafkacruisecontrol/rebalance?dryrun=false&json=true", new(struct{})); err == nil {
					u.mu.Lock()
					defer u.mu.Unlock()
					u.accepted = append(u.accepted, id)
				}
			})
		}
		all.Wait()
	}
	<-ctx.Done()
	client := hosted.Client(on, u.seeds, kgo.MetadataMinAge(250*time.Millisecond))
	defer client.Close()
	for attempt := 0; attempt < 300 && u.unsettled != nil && on.Clock.Sleep(3*time.Second, on.Life.Done()); attempt++ { // a move to the dead broker fails after ten minutes
		if u.unsettled = u.checkTasks(on); u.unsettled == nil {
			u.unsettled = u.checkCluster(on.Life, kadm.NewClient(client))
		}
	}
	return nil
}

// checkTasks counts the accepted tasks that an instance does not list. It fails while a task runs.
func (u *balancerUser) checkTasks(on world.Seams) error {
	type task struct{ ID string }
	u.lost = 0
	for _, url := range u.urls {
		var status struct {
			Task    *task
			History []task
		}
		if _, err := u.call(on, http.MethodGet, url+"/moldau/status", &status); err != nil {
			return err
		}
		if status.Task != nil {
			return errors.New("a task is still running")
		}
		for _, id := range u.accepted {
			if len(status.History) < balancerHistory && !slices.Contains(status.History, task{id}) {
				u.lost++
			}
		}
	}
	return nil
}

// checkCluster returns an error unless the replicas are where they belong and no topic is throttled.
func (u *balancerUser) checkCluster(ctx context.Context, client *kadm.Client) error {
	topics, err := client.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	held := map[int32]int{}
	for _, t := range topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if len(p.Replicas) != 3 || len(p.ISR) != 3 {
				return fmt.Errorf("%s-%d has the replicas %v and the ISR %v", t.Topic, p.Partition, p.Replicas, p.ISR)
			}
			for _, id := range p.Replicas {
				held[id]++
			}
		}
	}
	if held[joiningBroker] < held[1]/3 || u.dead && held[doomedBroker] > 0 {
		return fmt.Errorf("the brokers hold %v replicas", held)
	}
	configs, err := client.DescribeTopicConfigs(ctx, topics.Names()...)
	for _, resource := range configs {
		for _, c := range resource.Configs {
			if strings.HasSuffix(c.Key, ".throttled.replicas") && c.MaybeValue() != "" {
				return fmt.Errorf("topic %s is still throttled", resource.Name)
			}
		}
	}
	return err
}

// call sends a request, decodes its response into result, and returns the ID of its task.
func (u *balancerUser) call(on world.Seams, method, url string, result any) (id string, err error) {
	resp, body, err := exchange(on.Life, u.client, method, url, "", nil)
	if err != nil {
		return "", err
	}
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s responded with %s", url, resp.Status)
	}
	return resp.Header.Get("User-Task-ID"), json.Unmarshal(body, result)
}
