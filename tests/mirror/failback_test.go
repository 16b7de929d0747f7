package mirror

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// administer runs a subcommand of moldau mirror as the super user of secured clusters.
func administer(t *testing.T, verb string, from, to *cluster, args ...string) string {
	t.Helper()
	config := fmt.Sprintf("source.bootstrap.servers=%s\nbootstrap.servers=%s\n", from.address, to.address) + login("source.", "admin") + login("", "admin")
	out := moldau(t, append([]string{"mirror", verb, "--config", file(t, config)}, args...)...)
	t.Logf("moldau mirror %s\n%s", verb, out)
	return out
}

// A failback removes only the group properties that the standby has had and removed.
func TestFailbackKeepsGroupConfigs(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	const timeout, heartbeat = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
	primary, standby := start(t), start(t)
	primary.create("orders", 1)
	primary.write("orders", 0, "a")
	primary.set(groupResource("audit"), timeout, "50000")
	primary.commit("audit", "orders", 0, 1)
	primary.commit("billing", "orders", 0, 1)
	out := runMirror(t, primary, standby)
	awaitCopies(t, primary, standby, "orders")
	wait.For(t, waitTimeout, func() error { return same(standby.committed("billing", "orders", 0), "1 note") })
	stop(t, out)
	primary.set(groupResource("billing"), timeout, "55000")

	operate(t, "failover", primary, standby)
	standby.set(groupResource("billing"), heartbeat, "6000")
	reversed := operate(t, "reverse", standby, primary, "--save", t.TempDir())
	must(t, errors.Join(same(primary.groupConfig("billing", timeout), "55000"), same(primary.groupConfig("audit", timeout), "50000")))
	contains(t, reversed, "the configuration of group billing differs")
	runMirror(t, standby, primary)
	must(t, same(standby.groupConfig("audit", timeout), "50000"))
	standby.set(groupResource("audit"), timeout, "")
	wait.For(t, waitTimeout, func() error { return same(primary.groupConfig("audit", timeout), "45000") })
	operate(t, "promote", standby, primary)
	must(t, errors.Join(same(primary.groupConfig("billing", timeout), "55000"), same(primary.groupConfig("billing", heartbeat), "6000")))
}

// No step of a failback grants again what the primary has revoked after the mirror's last copy.
func TestFailbackKeepsRevocations(t *testing.T) {
	t.Parallel()
	primary, standby := startSecured(t), startSecured(t)
	primary.create("orders", 1)
	primary.addUser("intern", kadm.NewACLs().Topics("orders").Groups("billing").Operations(kadm.OpRead))
	out := runMirror(t, primary, standby, loginSettings("admin")...)
	awaitCopies(t, primary, standby, "orders")
	wait.For(t, waitTimeout, func() error { return same(len(standby.rights("intern")), 2) })
	stop(t, out)
	primary.revoke("intern", kadm.NewACLs().Topics("orders").Groups("billing"))

	administer(t, "failover", primary, standby)
	standby.addUser("intern", kadm.NewACLs().Topics("*").Operations(kadm.OpRead))
	standby.addUser("shop", kadm.NewACLs().Groups("new").Operations(kadm.OpRead))
	reversed := administer(t, "reverse", standby, primary, "--save", t.TempDir())
	wait.For(t, waitTimeout, func() error { return same(primary.rights("shop"), []string{"new:READ"}) })
	must(t, same(primary.rights("intern"), nil))
	contains(t, reversed, "the target has deleted it since the last copy", "which the target has revoked")
	back := runMirror(t, standby, primary, loginSettings("admin")...)
	standby.addUser("later", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead))
	wait.For(t, waitTimeout, func() error { return same(len(primary.rights("later")), 1) })
	contains(t, administer(t, "promote", standby, primary), "is not copied")
	stop(t, back)
	must(t, same(primary.rights("intern"), nil))
	administer(t, "reverse", primary, standby, "--save", t.TempDir())
	wait.For(t, waitTimeout, func() error { return same(slices.Contains(standby.rights("intern"), "orders:READ"), false) })
}

// The standby's wildcard and group grants reach the primary only when all topics fail back.
func TestPartialFailbackWithholdsSharedGrants(t *testing.T) {
	t.Parallel()
	primary, standby := startSecured(t), startSecured(t)
	primary.create("orders", 1)
	primary.create("salaries", 1)
	out := runMirror(t, primary, standby, loginSettings("admin")...)
	awaitCopies(t, primary, standby, "orders", "salaries")
	stop(t, out)
	administer(t, "failover", primary, standby, "--topics", "orders")
	standby.addUser("analyst", kadm.NewACLs().Topics("*", "orders").Groups("payroll").Operations(kadm.OpRead))

	reversed := administer(t, "reverse", standby, primary, "--topics", "orders", "--save", t.TempDir())
	runMirror(t, standby, primary, loginSettings("admin")...)
	standby.addUser("later", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead))
	wait.For(t, waitTimeout, func() error { return same(len(primary.rights("later")), 1) })
	must(t, same(primary.rights("analyst"), []string{"orders:READ"}))
	contains(t, reversed, "only some topics are reversed")

	administer(t, "failover", primary, standby, "--topics", "salaries")
	administer(t, "reverse", standby, primary, "--topics", "salaries", "--save", t.TempDir())
	wait.For(t, waitTimeout, func() error {
		return same(primary.rights("analyst"), []string{"*:READ", "orders:READ", "payroll:READ"})
	})
}
