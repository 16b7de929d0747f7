package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func (c *cluster) share(group string, at int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, at, -1)
	wait.For(c.t, waitTimeout, func() error { // the share coordinator starts on demand
		altered, err := c.AlterShareGroupOffsets(c.t.Context(), group, offsets)
		return errors.Join(err, altered.Error())
	})
}

func (c *cluster) shared(group string) int64 {
	described, _ := c.DescribeShareGroupOffsets(c.t.Context(), group) // a failure gives no offset
	o, _ := described[group].Offsets.Lookup("orders", 0)
	return o.StartOffset
}

func (c *cluster) groups() []string {
	listed, err := c.ListGroups(c.t.Context())
	must(c.t, err)
	return slices.DeleteFunc(listed.Groups(), func(name string) bool { return name[0] == '_' })
}

func (c *cluster) deleteGroup(name string) {
	c.t.Helper()
	_, err := c.DeleteGroup(c.t.Context(), name)
	must(c.t, err)
}

func groupResource(name string) admin.ConfigResource {
	return admin.ConfigResource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: name}
}

// set sets a property, or deletes it if value is empty.
func (c *cluster) set(r admin.ConfigResource, name, value string) {
	c.t.Helper()
	change := kadm.AlterConfig{Name: name, Value: &value}
	if value == "" {
		change = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name}
	}
	must(c.t, admin.NewClient(c.client, time.Minute).EditConfigs(c.t.Context(), r, []kadm.AlterConfig{change}, false))
}

func (c *cluster) groupConfig(group, name string) string {
	entries, _ := admin.NewClient(c.client, time.Minute).DescribeConfigs(c.t.Context(), groupResource(group)) // a failure gives no value
	for _, e := range entries {
		if e.Name == name {
			return *e.Value
		}
	}
	return ""
}

func (c *cluster) revoke(user string, b *kadm.ACLBuilder) {
	c.t.Helper()
	_, err := c.DeleteACLs(c.t.Context(), b.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:"+user).AllowHosts().Operations())
	must(c.t, err)
}

// The settings change in every direction while no mirror runs. The commands run as a user that only ACLs authorize.
func TestFinalStateIsCarriedOver(t *testing.T) {
	t.Parallel()
	const reset = "share.auto.offset.reset"
	primary, standby := startSecured(t, "share.coordinator.state.topic.num.partitions=1"), startSecured(t, "share.coordinator.state.topic.num.partitions=1")
	for _, c := range []*cluster{primary, standby} {
		c.addUser("operator", kadm.NewACLs().Topics("*").Groups("*").Clusters().Operations(kadm.OpAll))
	}
	config := func(from, to *cluster) string {
		return file(t, fmt.Sprintf("source.bootstrap.servers=%s\nbootstrap.servers=%s\nsync.interval.ms=100\n", from.address, to.address)+login("source.", "operator")+login("", "operator"))
	}
	primary.create("orders", 2, "segment.ms=999999")
	primary.write("orders", 0, "a", "b", "c", "d")
	for _, group := range []string{"rewound", "trimmed", "deleted", "later", "moved"} {
		primary.commit(group, "orders", 0, 3)
	}
	primary.commit("trimmed", "orders", 1, 0)
	primary.share("queue", 3)
	primary.share("deleted-queue", 3)
	primary.addUser("shop", kadm.NewACLs().Topics("orders").Groups("rewound", "later").Operations(kadm.OpRead))
	standby.addUser("shop", kadm.NewACLs().Groups("local").Operations(kadm.OpRead))
	mirror := runMirror(t, primary, standby, loginSettings("operator")...)
	awaitCopies(t, primary, standby, "orders")
	wait.For(t, waitTimeout, func() error {
		return errors.Join(same(standby.shared("queue"), 3), same(standby.committed("trimmed", "orders", 0), "3 note"), same(len(standby.rights("shop")), 4))
	})
	stop(t, mirror)

	standby.commit("local", "orders", 0, 1)
	var consumed kadm.Offsets
	consumed.AddOffset("orders", 0, 4, 0)
	must(t, standby.CommitAllOffsets(t.Context(), "moved", consumed))
	primary.commit("rewound", "orders", 0, 1)
	primary.share("queue", 2)
	primary.deleteGroup("deleted")
	primary.deleteGroup("deleted-queue")
	_, err := primary.DeleteOffsets(t.Context(), "trimmed", kadm.TopicsSet{"orders": {0: {}}})
	must(t, err)
	primary.set(groupResource("queue"), reset, "earliest")
	primary.revoke("shop", kadm.NewACLs().Groups("rewound"))
	primary.addUser("shop", kadm.NewACLs().Topics("orders").Operations(kadm.OpWrite))
	primary.revoke("operator", kadm.NewACLs().Topics("*"))
	primary.addUser("operator", kadm.NewACLs().Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	contains(t, moldau(t, "mirror", "promote", "--config", config(primary, standby), "--dry-run"), "would delete group deleted\n", "would move group rewound back", "would delete the ACL")
	must(t, same(standby.committed("rewound", "orders", 0), "3 note"))
	contains(t, moldau(t, "mirror", "promote", "--config", config(primary, standby)), "promoted 1 topic", "an administrator may need it", "group moved has consumed in the target")
	must(t, errors.Join(
		same(standby.groups(), []string{"later", "local", "moved", "queue", "rewound", "trimmed"}),
		same(standby.committed("rewound", "orders", 0), "1 note"), same(standby.committed("moved", "orders", 0), "4 "), same(standby.shared("queue"), 2),
		same(standby.committed("trimmed", "orders", 0), "none <nil>"), same(standby.committed("trimmed", "orders", 1), "0 note"),
		same(standby.groupConfig("queue", reset), "earliest"),
		same(standby.rights("shop"), []string{"later:READ", "local:READ", "orders:READ", "orders:WRITE"}),
	))

	primary.addUser("operator", kadm.NewACLs().Topics("*").Operations(kadm.OpAll))
	primary.commit("own", "orders", 0, 2)
	standby.commit("rewound", "orders", 0, 0)
	standby.share("queue", 1)
	standby.deleteGroup("later")
	standby.set(groupResource("queue"), reset, "")
	standby.set(admin.TopicResource("orders"), "segment.ms", "")
	standby.revoke("shop", kadm.NewACLs().Groups("later"))
	contains(t, moldau(t, "mirror", "reverse", "--config", config(standby, primary), "--save", t.TempDir()), "deleted group later", "reversed 1 topic")
	must(t, errors.Join(
		same(primary.groups(), []string{"local", "moved", "own", "queue", "rewound", "trimmed"}),
		same(primary.committed("rewound", "orders", 0), "0 note"), same(primary.shared("queue"), 1),
		same(primary.groupConfig("queue", reset), "latest"), same(primary.config("orders", "segment.ms"), "604800000"),
		same(primary.rights("shop"), []string{"local:READ", "orders:READ", "orders:WRITE"}),
	))

	runMirror(t, standby, primary, loginSettings("operator")...)
	standby.revoke("shop", kadm.NewACLs().Topics("orders")) // the primary had this ACL before any mirror
	wait.For(t, waitTimeout, func() error { return same(primary.rights("shop"), []string{"local:READ"}) })
}

// The recovery of a deleted topic neither grants a revoked ACL again nor copies the standby's own settings.
func TestRecoveryKeepsThePrimarysSettings(t *testing.T) {
	t.Parallel()
	const timeout = "consumer.session.timeout.ms"
	primary, standby := startSecured(t), startSecured(t)
	primary.create("orders", 1)
	primary.write("orders", 0, "a")
	primary.commit("billing", "orders", 0, 1)
	primary.set(groupResource("billing"), timeout, "50000")
	primary.addUser("intern", kadm.NewACLs().Topics("*", "orders").Operations(kadm.OpDelete))
	standby.addUser("analyst", kadm.NewACLs().Topics("*").Operations(kadm.OpRead))
	out := runMirror(t, primary, standby, loginSettings("admin")...)
	awaitCopies(t, primary, standby, "orders")
	wait.For(t, waitTimeout, func() error {
		return errors.Join(same(len(standby.rights("intern")), 2), same(standby.committed("billing", "orders", 0), "1 note"))
	})
	stop(t, out)
	_, err := primary.DeleteTopic(t.Context(), "orders")
	must(t, err)
	primary.revoke("intern", kadm.NewACLs().Topics("*", "orders"))

	administer(t, "failover", primary, standby)
	administer(t, "reverse", standby, primary, "--save", t.TempDir())
	back := runMirror(t, standby, primary, loginSettings("admin")...)
	promoted := administer(t, "promote", standby, primary)
	stop(t, back)
	must(t, errors.Join(same(primary.rights("intern"), nil), same(primary.rights("analyst"), nil), same(primary.groupConfig("billing", timeout), "50000")))
	contains(t, promoted, "leaves the target's ACLs unchanged")
	administer(t, "reverse", primary, standby, "--save", t.TempDir())
	must(t, errors.Join(same(standby.rights("intern"), nil), same(standby.rights("analyst"), []string{"*:READ"})))
}

// A mirror that no longer selects a promoted topic leaves the ACLs of its application.
func TestNarrowedMirrorKeepsACLs(t *testing.T) {
	t.Parallel()
	from, to := startSecured(t), startSecured(t)
	from.create("moved", 1)
	from.create("orders", 1)
	from.addUser("shop", kadm.NewACLs().Topics("moved", "orders").Groups("billing").Operations(kadm.OpRead))
	all := runMirror(t, from, to, loginSettings("admin")...)
	awaitCopies(t, from, to, "moved", "orders")
	moldau(t, "mirror", "failover", "--topics", "moved", "--config", file(t, "bootstrap.servers="+to.address+"\n"+login("", "admin")))
	stop(t, all)
	from.revoke("shop", kadm.NewACLs().Topics("moved", "orders").Groups("billing"))
	runMirror(t, from, to, append(loginSettings("admin"), "topics=orders")...)
	wait.For(t, waitTimeout, func() error { return same(slices.Contains(to.rights("shop"), "orders:READ"), false) })
	must(t, same(to.rights("shop"), []string{"billing:READ", "moved:READ"}))
}

func loginSettings(user string) []string {
	return strings.Split(strings.TrimSpace(login("source.", user)+login("", user)), "\r\n")
}
