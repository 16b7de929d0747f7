package balancer

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// api calls the Cruise Control endpoints of a balancer.
type api struct {
	*testing.T
	url string
}

// reply is a response of an endpoint.
type reply struct {
	status int
	body   string
	taskID string
}

// send sends a request such as "GET load?json=true". A taskID asks for the result of an earlier request.
func (a api) send(request, taskID string) reply {
	a.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(a.Context(), method, a.url+"/kafkacruisecontrol/"+path, nil)
	if err != nil {
		a.Fatal(err)
	}
	if taskID != "" {
		req.Header.Set("User-Task-ID", taskID)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		a.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		a.Fatal(err)
	}
	return reply{resp.StatusCode, string(body), resp.Header.Get("User-Task-ID")}
}

// expect requires a response with the status and all texts.
func (a api) expect(request string, status int, texts ...string) reply {
	a.Helper()
	got := a.send(request, "")
	missing := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got.body, text) })
	if got.status != status || missing {
		a.Fatalf("%s: got %d %.1500s\nwant %d %q", request, got.status, got.body, status, texts)
	}
	return got
}

// await repeats a request until its response contains a text.
func (a api) await(request, text string) {
	a.Helper()
	wait.Contains(a.T, waitTimeout, text, func() string { return a.send(request, "").body })
}

func (a api) decode(request string, result any) {
	a.Helper()
	err := json.Unmarshal([]byte(a.expect(request+"&json=true", http.StatusOK).body), result)
	if err != nil {
		a.Fatal(err)
	}
}

// execute executes the plan of a request, and waits until its task has completed.
func (a api) execute(request string) reply {
	a.Helper()
	task := a.expect("POST "+request+"&dryrun=false", http.StatusOK)
	a.await("GET user_tasks?json=true&user_task_ids="+task.taskID, `"Status":"Completed"`)
	return task
}

type partitionLoad struct {
	Partition int32
	Leader    int32
	Followers []int32
	Disk      int64
}

// orders returns the partitions of the topic orders that match a query.
func (a api) orders(query string) []partitionLoad {
	a.Helper()
	var result struct{ Records []partitionLoad }
	a.decode("GET partition_load?topic=orders"+query, &result)
	return result.Records
}

func (a api) leadsOrders(broker int32) bool {
	return slices.ContainsFunc(a.orders(""), func(p partitionLoad) bool { return p.Leader == broker })
}

const executorState = "GET state?substates=executor&verbose=true&json=true"

// An operator inspects a cluster, stops a slow rebalance, and then adds, demotes and removes brokers.
// Each step continues from the state of the previous step.
func TestCruiseControlEndpoints(t *testing.T) {
	t.Parallel()
	c := start(t)
	a := api{t, node.Service(t, "balancer", c.Seeds(), quick("moldau.balancer.mode=propose")...)}
	awaitStatus(t, a.url, `"leader":true`)
	checkLoad(a)
	checkProposals(a)
	if c.held(3) != 0 {
		t.Fatal("a dry run has moved replicas")
	}
	stopSlowRebalance(a, c)

	added := a.execute("add_broker?brokerid=3")
	wait.True(t, waitTimeout, "broker 3 is filled", func() bool { return c.held(3) >= 7 })
	// A client that repeats a request with its task ID gets the first response, and starts no task.
	repeated := a.send("POST add_broker?brokerid=3&dryrun=false", added.taskID)
	if repeated != added {
		t.Errorf("the repeated request got %+v, want %+v", repeated, added)
	}
	unknown := a.send("POST rebalance?dryrun=false", "unknown")
	if unknown.status != http.StatusNotFound {
		t.Errorf("a request with an unknown task ID got %+v", unknown)
	}

	a.execute("demote_broker?brokerid=1")
	wait.True(t, waitTimeout, "broker 1 leads no partition", func() bool { return !a.leadsOrders(1) })

	a.expect("POST remove_broker?brokerid=2&dryrun=false", http.StatusInternalServerError, "replication factor is 3")
	a.execute("remove_broker?brokerid=2&skip_hard_goal_check=true") // the internal topics stay
	wait.True(t, waitTimeout, "broker 2 is empty and the throttle is removed", func() bool { return c.held(2) == 0 && !c.throttled() })
	a.expect(executorState, http.StatusOK, `"recentlyRemovedBrokers":[2]`, `"recentlyDemotedBrokers":[1]`)
	a.expect("GET proposals?json=true", http.StatusOK, `"numReplicaMovements":0,`, `"excludedBrokersForReplicaMove":[2]`)
	c.consumeAll()
}

func checkLoad(a api) {
	var load struct {
		Brokers []struct {
			Broker      int32
			BrokerState string
			DiskMB      float64
			DiskState   map[string]struct{ NumReplicas int }
			Replicas    int
		}
	}
	a.decode("GET load?populate_disk_info=true", &load)
	if len(load.Brokers) != node.Nodes {
		a.Fatalf("the load is %+v", load)
	}
	for _, b := range load.Brokers {
		onDisks := 0
		for _, disk := range b.DiskState {
			onDisks += disk.NumReplicas
		}
		holdsOrders := b.DiskMB > 5
		if b.BrokerState != "ALIVE" || onDisks != b.Replicas || holdsOrders != (b.Broker != 3) {
			a.Errorf("the load of broker %d is %+v", b.Broker, b)
		}
	}
	a.expect("GET load", http.StatusOK, "LEADERS/REPLICAS", "ALIVE")

	selected := a.orders("&partition=2-5&entries=3")
	if len(selected) != 3 {
		a.Errorf("got %+v, want three partitions", selected)
	}
	for _, p := range selected {
		if p.Partition < 2 || p.Partition > 5 || p.Leader != 1 || !slices.Equal(p.Followers, []int32{2}) || p.Disk != 1 {
			a.Errorf("the load of a partition is %+v", p)
		}
	}
	onThird := a.orders("&brokerid=3&resource=cpu")
	if len(onThird) != 0 {
		a.Errorf("broker 3 has the partitions %+v", onThird)
	}
	a.expect("GET partition_load?entries=1", http.StatusOK, "orders-") // the largest partition comes first
	a.expect("GET partition_load?partition=a-b", http.StatusBadRequest, "range such as 0-9")
	a.expect("GET partition_load?resource=memory", http.StatusBadRequest, "must be one of disk")
}

func checkProposals(a api) {
	a.expect("GET state?verbose=true", http.StatusOK, `"state":"RUNNING"`, `"isProposalReady":true`, `"selfHealingEnabled":[]`, "NO_TASK_IN_PROGRESS")
	var plan struct {
		Summary struct {
			NumReplicaMovements             int
			OnDemandBalancednessScoreBefore float64
			OnDemandBalancednessScoreAfter  float64
		}
		Proposals []struct{ NewReplicas []int32 }
	}
	a.decode("GET proposals?verbose=true", &plan)
	toThird := 0
	for _, p := range plan.Proposals {
		if slices.Contains(p.NewReplicas, 3) {
			toThird++
		}
	}
	s := plan.Summary
	if s.NumReplicaMovements < 7 || toThird < 7 || s.OnDemandBalancednessScoreAfter <= s.OnDemandBalancednessScoreBefore {
		a.Errorf("the plan does not fill broker 3: %+v", plan)
	}
	a.expect("POST rebalance?verbose=true&goals=ReplicaDistributionGoal", http.StatusOK, "orders-", "FIXED", "Current load:")
	a.expect("POST rebalance?json=true&excluded_topics=ord.*", http.StatusOK, `"numReplicaMovements":0,`, `"excludedTopics":["orders"]`)
}

// stopSlowRebalance stops a rebalance that would take an hour.
func stopSlowRebalance(a api, c *cluster) {
	slow := a.expect("POST rebalance?dryrun=false&replication_throttle=1000&concurrent_partition_movements_per_broker=1&reason=ticket-7", http.StatusOK)
	a.await(executorState, `"state":"IN_PROGRESS"`)
	a.expect(executorState, http.StatusOK, `"triggeredUserTaskId":"`+slow.taskID, "ticket-7", `"maximumConcurrentPartitionMovementsPerBroker":1,`)
	a.expect("GET user_tasks?types=InExecution", http.StatusOK, slow.taskID)
	a.expect("POST rebalance?dryrun=false", http.StatusInternalServerError, "stop_ongoing_execution=true")
	wait.Contains(a.T, waitTimeout, "moldau_balancer_task_running 1", func() string { return call(a.T, "GET", a.url+"/metrics") })

	a.expect("POST stop_proposal_execution", http.StatusOK, "stopped")
	a.await(executorState, "NO_TASK_IN_PROGRESS")
	wait.True(a.T, waitTimeout, "the running moves are rolled back and the throttle is removed", func() bool { return c.held(3) >= 0 && !c.throttled() })
	if c.held(3) >= 7 {
		a.Fatal("the stopped task has made all of its moves")
	}
}
