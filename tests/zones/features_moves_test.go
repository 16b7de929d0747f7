package zones

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// writeDuring writes to the trial's topic until a command has completed. It returns the labels.
func (f *trial) writeDuring(line, prefix string) (written []string) {
	f.t.Helper()
	done := make(chan error, 1)
	cmd, client := f.command(line), f.client()
	go func() {
		out, err := cmd.CombinedOutput()
		done <- wait.Expect(err == nil, "moldau %s: %v\n%s", line, err, out)
	}()
	for len(done) == 0 {
		batch := labels(fmt.Sprint(prefix, len(written)), 5)
		f.send(client, f.name, batch...)
		written = append(written, batch...)
	}
	f.must(<-done)
	return written
}

// reassignment replaces both replicas under load. The new replicas catch up over the network, and then use the store.
func (f *trial) reassignment() {
	f.create("--replicas 2")
	f.moldau("topic reassign " + f.name + ":0 --replicas 1,2")
	want := f.fill(f.name, "before")
	for _, replicas := range []string{"2,3", "3,1"} {
		want = append(want, f.writeDuring("topic reassign "+f.name+":0 --replicas "+replicas, "during-"+replicas)...)
		want = append(want, f.fill(f.name, "after-"+replicas)...)
	}
	f.awaitLeader(f.name, 1)
	f.wantRecords(f.name, want)
	f.lead(f.name, 3)
	f.wantRecords(f.name, want)
}

// directoryMove moves the leader's and a follower's replica to their other log directory under load.
func (f *trial) directoryMove() {
	f.create()
	want := f.fill(f.name, "before")
	has := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, f.name+"-0"))
		return err == nil
	}
	for _, id := range []int32{1, 2} {
		target := slices.DeleteFunc(f.logDirs(id), has)[0]
		want = append(want, f.writeDuring(fmt.Sprintf("topic reassign %s:0 --log-dir %d:%s", f.name, id, target), fmt.Sprint("during-", id))...)
		if !has(target) {
			f.t.Fatalf("%s has no replica", target)
		}
		want = append(want, f.fill(f.name, fmt.Sprint("after-", id))...)
	}
	f.wantReplicated(f.name, want)
}

// replicationThrottle adds a replica at a rate that needs hours. The throttle must hold that replica back, and must
// not delay the follower that uses the store.
func (f *trial) replicationThrottle() {
	f.create("--replicas 2")
	f.moldau("topic reassign " + f.name + ":0 --replicas 1,2")
	client, want := f.client(), labels("backlog", 10_000)
	f.send(client, f.name, want...)
	f.awaitStorePath()
	alterRates := func(format string) {
		for id := 1; id <= 3; id++ {
			f.moldau(fmt.Sprintf("config alter broker %d ", id) + fmt.Sprintf(format, "leader.replication.throttled.rate", "follower.replication.throttled.rate"))
		}
	}
	alterRates("-c %s=1000 -c %s=1000")
	f.moldau("topic alter " + f.name + " -c leader.replication.throttled.replicas=* -c follower.replication.throttled.replicas=*")
	want = append(want, f.fill(f.name, "throttled")...)

	admin := kadm.NewClient(client)
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign(f.name, 0, []int32{1, 2, 3})
	results, err := admin.AlterPartitionAssignments(f.context(), move)
	f.must(err)
	f.must(results.Error())
	// The new replica may receive its first response at any time, so only the store's bytes are compared.
	_, store := f.traffic(f.name, func() { want = append(want, f.write(f.name, "moving")...) })
	if store < float64(30*len(recordPadding)) {
		f.bypasses = append(f.bypasses, fmt.Sprintf("only %v bytes used the store during the move", store))
	}
	topics, err := admin.ListTopics(f.context(), f.name)
	f.must(err)
	p := topics[f.name].Partitions[0]
	if len(p.Replicas) != 3 || len(p.ISR) != 2 {
		f.t.Fatalf("the partition has the replicas %v, and the ISR %v", p.Replicas, p.ISR)
	}

	alterRates("-d %s -d %s")
	f.awaitLeader(f.name, 1)
	f.awaitStorePath()
	f.wantReplicated(f.name, append(want, f.fill(f.name, "after")...))
}
