package scenario

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/controllers"
	"github.com/moldau/moldau/sim/internal/scenarios/general"
	"github.com/moldau/moldau/sim/internal/scenarios/groups"
	"github.com/moldau/moldau/sim/internal/scenarios/objectstore"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/scenarios/replication"
	"github.com/moldau/moldau/sim/internal/scenarios/storage"
)

// All returns all scenarios in a fixed order.
func All() []harness.Scenario {
	return append([]harness.Scenario{
		general.Mixed(),
		producers.IdempotentRetries(),
		groups.Groups(),
		storage.Retention(),
		storage.DiskFull(),
		storage.Recovery(),
		storage.JournalPower(),
		general.TopicConfigChanges(),
		storage.TwoDirs(),
		general.Churn(),
		producers.RetryAfterDeletion(),
		groups.MemberNeverSyncs(),
		groups.NonMemberCommits(),
		storage.PowerLossAfterRoll(),
		storage.SyncErrorOnce(),
		general.Clocks(),
		storage.JournalHang(),
		storage.RepeatedCrashes(),
		storage.OnlyReplicaCorrupt(),
		storage.Compaction(),
		storage.DirMoves(),
		controllers.ControllerDecisions(),
		storage.StorageEngine(),
		storage.CopyOnWriteFull(),
	}, Clusters()...)
}

// Clusters returns the scenarios that always have several nodes.
func Clusters() []harness.Scenario {
	lib := withLibraries()
	return []harness.Scenario{
		general.Cluster(),
		general.IdleClients(),
		replication.LeaderIsolated(),
		replication.ControllerMinority(),
		replication.OneWayPartitions(),
		replication.SlowFollower(),
		replication.DegradedMinority(),
		replication.VoterCannotReceive(),
		replication.SyncStalls(),
		replication.RollingKills(),
		replication.PowerLossAll(),
		replication.PauseLeader(),
		replication.ClockJumps(),
		replication.TopicDeletion(),
		replication.UncleanAllowed(),
		replication.UncleanForbidden(),
		replication.BitRotOneReplica(),
		replication.RestartBehind(),
		replication.ShorterLeads(),
		replication.AlternatingUncleanLeaders(),
		replication.MissedElection(),
		replication.LateDivergence(),
		replication.JoinsBelow(),
		replication.LatestGoesBack(),
		replication.EmptiedBeforeISRExpansion(),
		replication.FollowerReturnsEmpty(),
		replication.ISRExpansionUnconfirmed(),
		replication.OutdatedELRMember(),
		replication.AcknowledgesAlone(),
		groups.ConsumerGroups(),
		groups.GroupMigration(),
		groups.GroupLifecycles(),
		groups.GroupProtocols(),
		replication.LastStanding(),
		replication.PausedMajority(),
		replication.RottenLeads(),
		storage.DirectoryFails(),
		controllers.ClusterGrows(),
		general.ClusterLayouts(),
		general.ReplicasMove(),
		storage.RecordsDeleted(),
		replication.ReadsFormerLeader(),
		replication.IdleElections(),
		replication.JoinsWhileStopping(),
		controllers.VoterLosesPower(),
		controllers.OlderEntry(),
		general.ReconfigureAndReassign(),
		replication.LastBackIsEmpty(),
		storage.FullLeader(),
		storage.DiskErrors(),
		controllers.VoterWiped(),
		replication.BareMajority(),
		producers.RetryOnNewLeader(),
		storage.CompactedReplicas(),
		lib.registries,
		lib.proxies,
		lib.connectors,
		lib.processors,
		producers.RetryOnRestartedLog(),
		lib.acls,
		producers.Transactions(),
		general.BurstsDuringFailover(),
		controllers.SecondCandidate(),
		controllers.StaleCandidate(),
		lib.tenants,
		storage.DirMovesReplicated(),
		groups.StreamsGroups(),
		lib.sqlServers,
		general.Blunders(),
		lib.balancers,
		lib.mirrorMakers,
		lib.mirrored,
		lib.backups,
		groups.Shares(),
		groups.OrderedShares(),
		groups.Queues(),
		lib.encrypted,
		storage.SelfRepair(),
		objectstore.Tiered(),
		objectstore.TieredTransactions(),
		objectstore.TieredUnclean(),
		objectstore.StorePath(),
		objectstore.StoreOutage(),
		replication.UncleanTransactions(),
		storage.CompactedDiskLost(),
		general.CompactedTransactions(),
		producers.IDExpiry(),
		controllers.QuorumChanges(),
		lib.schemaValidation,
		lib.everything,
	}
}

// Names returns the names of all scenarios.
func Names() (names []string) {
	for _, s := range All() {
		names = append(names, s.Name)
	}
	return names
}

// Find returns the scenario with the given name. The error for an unknown name lists the valid names.
func Find(name string) (harness.Scenario, error) {
	for _, s := range All() {
		if s.Name == name {
			return s, nil
		}
	}
	return harness.Scenario{}, fmt.Errorf("unknown scenario %q; valid scenarios are %s", name, strings.Join(Names(), ", "))
}

// libraryScenarios holds the scenarios that the core guest omits.
type libraryScenarios struct {
	acls             harness.Scenario
	backups          harness.Scenario
	balancers        harness.Scenario
	connectors       harness.Scenario
	encrypted        harness.Scenario
	everything       harness.Scenario
	mirrorMakers     harness.Scenario
	mirrored         harness.Scenario
	processors       harness.Scenario
	proxies          harness.Scenario
	registries       harness.Scenario
	schemaValidation harness.Scenario
	sqlServers       harness.Scenario
	tenants          harness.Scenario
}
