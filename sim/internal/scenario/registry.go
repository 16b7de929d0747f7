package scenario

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/sim/internal/scenarios/controllers"
	"github.com/moldau/moldau/sim/internal/scenarios/general"
	"github.com/moldau/moldau/sim/internal/scenarios/groups"
	"github.com/moldau/moldau/sim/internal/scenarios/objectstore"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/scenarios/replication"
	"github.com/moldau/moldau/sim/internal/scenarios/storage"
)

// All returns all scenarios in a fixed order.
func All() []Scenario {
	return append([]Scenario{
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
	}, Clusters()...)
}

// Clusters returns the scenarios that always have several nodes.
func Clusters() []Scenario {
	lib := withLibraries()
	return []Scenario{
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

// Find returns the scenario with the given current or former name. The error for an unknown name lists
// the current names.
func Find(name string) (Scenario, error) {
	current := currentName(name)
	for _, s := range All() {
		if s.Name == current {
			return s, nil
		}
	}
	return Scenario{}, fmt.Errorf("unknown scenario %q; valid scenarios are %s", name, strings.Join(Names(), ", "))
}

// libraryScenarios holds the scenarios that the core guest omits.
type libraryScenarios struct {
	acls             Scenario
	backups          Scenario
	balancers        Scenario
	connectors       Scenario
	encrypted        Scenario
	everything       Scenario
	mirrorMakers     Scenario
	mirrored         Scenario
	processors       Scenario
	proxies          Scenario
	registries       Scenario
	schemaValidation Scenario
	sqlServers       Scenario
	tenants          Scenario
}
