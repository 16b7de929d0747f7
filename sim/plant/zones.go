package plant

import "time"

// zones returns the bugs in replication through the object store.
func zones() []Plant {
	const relay = "broker/partition/relay/"
	plants := []Plant{
		{
			Name: "path-property-ignored", About: "a topic continues to use the store after its path has changed to the network",
			Edits: []Edit{{"broker/request/api/follower_store.go", "followerConn.refer", "!fp.handle.Settings().StorePath", "fp.handle == nil"}},
		},
		{
			Name: "bundle-for-each-append", About: "a bundle is uploaded without waiting for more records",
			Edits: []Edit{{relay + "upload.go", "Service.upload", "u.wait", "0"}},
		},
		{
			Name: "bundle-not-verified", About: "a follower does not compare downloaded records with the checksum of their reference",
			Edits: []Edit{{relay + "receive/machine.go", "Machine.take", "bundle.Checksum(records...) != ref.Checksum", "len(records) == 0"}},
		},
		{
			Name: "inline-overtakes-reference", About: "a follower applies a small batch before the earlier ones that wait for their bundle",
			Edits: []Edit{{relay + "receiver.go", "Receiver.Holds", "r.held[id] > 0", "r.held[id] < 0"}},
		},
		{
			Name: "lost-reference-keeps-stream", About: "a follower does not request the records of a lost reference",
			Edits: []Edit{{"broker/partition/fetcher/store.go", "link.deliver", "a.Step = replica.StreamLast", "a.Step = replica.StreamNext"}},
		},
		{
			Name: "store-awaited-too-long", About: "a follower waits for a bundle for longer than it may lag",
			Edits: []Edit{{relay + "service.go", "New", "min(longestTimeout, cfg.LagMax/lagShare)", "cfg.LagMax*3/2"}},
		},
		{
			Name: "one-probe-only", About: "a leader sends only one probe on a connection, so a fallback never ends", Duration: 45 * time.Second,
			Edits: []Edit{{relay + "sender.go", "Sender.Probe", "x.grant.Attempt == x.probed", "x.probed > 0"}},
		},
		{
			Name: "bundles-forgotten", About: "a broker forgets the bundles that it has uploaded",
			Edits: []Edit{{relay + "upload.go", "Service.finish", "s.remember(now, u.id)", "_ = now"}},
		},
		{
			Name: "leader-racks-not-restored", About: "the check for preferred leaders ignores the leader racks",
			Edits: []Edit{{"broker/cluster/controller/leader_racks.go", "change.preferred", "b == c.leader || c.mayTakeOver(b)", "b == c.leader"}},
		},
	}
	for i := range plants {
		plants[i].Scenario = "store-outage"
		plants[i].By = []string{"beliefs", "liveness"}
	}
	return plants
}
