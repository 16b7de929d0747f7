package causes

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// cause reports whether a condition explains a failure.
type cause func(*failure) bool

func anyOf(causes ...cause) cause {
	return func(f *failure) bool { return slices.ContainsFunc(causes, func(c cause) bool { return c(f) }) }
}

func allOf(causes ...cause) cause {
	return func(f *failure) bool { return !slices.ContainsFunc(causes, func(c cause) bool { return !c(f) }) }
}

// by returns the cause that the client, or its type, provokes the error on purpose.
func by(clients ...string) cause {
	return func(f *failure) bool {
		return slices.Contains(clients, f.conn.Client) || slices.Contains(clients, f.Actors[f.conn.Client])
	}
}

type (
	codes = []kafka.ErrorCode
	apis  = []kmsg.Key
)

// rule allows error codes in the responses of some APIs if its cause holds. A nil list means all.
type rule struct {
	codes codes
	keys  apis
	cause cause
}

// Families of APIs.
var (
	produce    = apis{kmsg.Produce}
	fetch      = apis{kmsg.Fetch}
	reads      = apis{kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch}
	shareAPIs  = apis{kmsg.ShareFetch, kmsg.ShareAcknowledge}
	leaderAPIs = slices.Concat(produce, reads, shareAPIs, apis{kmsg.DeleteRecords, kmsg.DescribeProducers, kmsg.WriteTxnMarkers})

	heartbeats   = apis{kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat}
	commits      = apis{kmsg.OffsetCommit, kmsg.TxnOffsetCommit}
	classicAPIs  = apis{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup}
	memberAPIs   = slices.Concat(heartbeats, commits, classicAPIs, apis{kmsg.OffsetFetch, kmsg.StreamsGroupTopologyDescriptionUpdate})
	shareOffsets = apis{kmsg.DescribeShareGroupOffsets, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets}
	groupAdmin   = slices.Concat(shareOffsets, apis{
		kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe, kmsg.DeleteGroups, kmsg.OffsetDelete,
	})

	txnAPIs         = apis{kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.DescribeTransactions}
	txnWrites       = apis{kmsg.Produce, kmsg.TxnOffsetCommit}
	coordinatorAPIs = slices.Concat(memberAPIs, groupAdmin, txnAPIs)

	// forwarded lists the requests that the active controller handles.
	forwarded = apis{
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs, kmsg.ElectLeaders,
		kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments, kmsg.DescribeQuorum, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials, kmsg.UpdateFeatures,
	}
	topicAPIs = slices.Concat(leaderAPIs, commits, shareOffsets, forwarded, apis{
		kmsg.Metadata, kmsg.DescribeTopicPartitions, kmsg.DescribeConfigs, kmsg.AddPartitionsToTxn, kmsg.OffsetFetch, kmsg.OffsetDelete, kmsg.AlterReplicaLogDirs,
	})
)

// rules returns the table of all errors that a client may receive.
func rules() []rule {
	storage := anyOf(nodeDiskFailed, replicaCorrupted, unopened, allOf(remote, anyOf(storeReadFailed, nodeStalled, rootReplaced)), nodeDown, ringOutdated)
	coordinatorFailed := ofLog(peersFailed, underMinISR, replicaCorrupted, queueFull)
	staleState := anyOf(ofLog(deposed), stateLost)
	gap := anyOf(allOf(outOfSequence, anyOf(predecessorInDoubt, overtaken)), markerLost)
	return []rule{
		// Connections.
		{codes{unreachable}, nil, anyOf(nodeDown, exiting, clientCutOff, clientDelayed, sentAway)},
		{codes{closed}, nil, anyOf(nodeEnded, clientCutOff, sentAway, dismissed, idle, afterUnacknowledged, nodeDiskFailed)},
		{codes{closed}, apis{kmsg.Fetch, kmsg.ShareFetch}, ofAnyPartition(shortened, notReplica, changingDirectory, replicaCorrupted)},
		{codes{timedOut}, nil, anyOf(nodeEnded, nodeStalled, clientCutOff, clientDelayed, impatient, throttled, allOf(waitsForStore, storeReadFailed), allOf(waitsForPeers, anyUnavailable))},
		{codes{timedOut}, fetch, allOf(peersFailed, ofAnyPartition(allOf(notLeader, belowStart)))}, // a follower asks the controller
		{codes{timedOut}, apis{kmsg.ListOffsets, kmsg.ShareFetch}, storeReadFailed},

		// Partitions.
		{codes{kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID}, topicAPIs, absent},
		{codes{kafka.ErrLeaderNotAvailable}, apis{kmsg.Metadata, kmsg.DescribeTopicPartitions}, leaderless},
		{codes{kafka.ErrLeaderNotAvailable, kafka.ErrNotLeaderOrFollower}, apis{kmsg.Metadata, kmsg.Produce}, cutOff},
		{codes{kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable}, slices.Concat(coordinatorAPIs, apis{kmsg.FindCoordinator}), cutOff},
		{codes{kafka.ErrReplicaNotAvailable}, apis{kmsg.Metadata}, brokerFenced},
		{codes{kafka.ErrNotLeaderOrFollower}, leaderAPIs, anyOf(notLeader, storage, changingDirectory, truncatingInMove, behindTier)},
		{codes{kafka.ErrNotLeaderOrFollower}, reads, shortened},
		{codes{kafka.ErrKafkaStorageError}, leaderAPIs, storage},
		{codes{kafka.ErrFencedLeaderEpoch}, reads, epochOlder},
		{codes{kafka.ErrUnknownLeaderEpoch}, reads, epochNewer},
		{codes{kafka.ErrOffsetOutOfRange}, fetch, anyOf(belowStart, epochNotInLog, allOf(beyondEnd, anyOf(neverCommitted, notLeader, deposed)))},
		{codes{kafka.ErrOffsetOutOfRange}, apis{kmsg.DeleteRecords}, aboveHighWatermark},
		{codes{kafka.ErrOffsetNotAvailable}, fetch, anyOf(truncating, allOf(notLeader, anyOf(aboveHighWatermark, remote, allOf(belowStart, peersFailed))))},
		{codes{kafka.ErrOffsetNotAvailable, kafka.ErrLeaderNotAvailable}, apis{kmsg.ListOffsets, kmsg.ShareFetch}, epochUnsettled},
		{codes{kafka.ErrRequestTimedOut}, apis{kmsg.ListOffsets}, allOf(tiered, anyOf(storeReadFailed, nodeStalled, searchExpired))},
		{codes{kafka.ErrRequestTimedOut}, apis{kmsg.Produce, kmsg.DeleteRecords}, anyOf(unavailable, awaitsJoin, partitionCorrupted, txnUnavailable)},
		{codes{kafka.ErrRequestTimedOut}, apis{kmsg.DeleteRecords}, shrunk("replica.deletes-waiting")},
		{codes{kafka.ErrCorruptMessage}, append(apis{kmsg.ShareFetch}, reads...), anyOf(nodeDiskFailed, replicaCorrupted)},
		{codes{kafka.ErrUnsupportedCompressionType}, leaderAPIs, predatesZstd},
		{codes{kafka.ErrPolicyViolation}, apis{kmsg.DeleteRecords}, compacted},
		{codes{kafka.ErrFetchSessionIDNotFound}, fetch, anyOf(sessionLost, shrunk("session.idle-ns"))},

		// Producers and transactions.
		{codes{kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend}, apis{kmsg.Produce, kmsg.WriteTxnMarkers}, underMinISR},
		{codes{kafka.ErrNotEnoughReplicas}, produce, anyOf(txnUnavailable, txnQueueFull, completing)},
		{codes{kafka.ErrNotLeaderOrFollower}, produce, anyOf(queueBusy, nodeStalled, allOf(producerUnknown, predecessorInDoubt), awaitsMarkers)},
		{codes{kafka.ErrNotLeaderOrFollower}, produce, allOf(gap, peersFailed)}, // the controller must confirm the leader that reports a gap
		{codes{kafka.ErrOutOfOrderSequenceNumber}, produce, gap},
		{codes{kafka.ErrDuplicateSequenceNumber}, produce, retried},
		{codes{kafka.ErrInvalidProducerEpoch}, produce, epochSuperseded},
		{codes{kafka.ErrMessageTooLarge}, produce, larger(1<<20, "max.message.bytes", "message.max.bytes")},
		{codes{kafka.ErrRecordListTooLarge}, produce, larger(1<<30, "segment.bytes", "internal.segment.bytes", "log.segment.bytes")},
		{codes{kafka.ErrInvalidRecord}, produce, configured("max.decompressed.message.bytes")},
		{codes{kafka.ErrInvalidTimestamp}, produce, limited("message.timestamp.before.max.ms", "message.timestamp.after.max.ms", "log.message.timestamp.before.max.ms", "log.message.timestamp.after.max.ms")},
		{codes{kafka.ErrProducerFenced}, txnAPIs, anyOf(epochEnded, staleState)},
		{codes{kafka.ErrInvalidProducerEpoch, kafka.ErrInvalidProducerIDMapping}, slices.Concat(txnAPIs, txnWrites), epochEnded},
		{codes{kafka.ErrInvalidTxnState, kafka.ErrTransactionAbortable}, append(apis{kmsg.EndTxn}, txnWrites...), anyOf(epochEnded, notInTransaction)},
		{codes{kafka.ErrInvalidProducerEpoch, kafka.ErrInvalidTxnState, kafka.ErrTransactionAbortable}, produce, anyOf(deposed, batchesLost)},
		{codes{kafka.ErrTransactionalIDNotFound}, apis{kmsg.DescribeTransactions}, anyOf(idAbsent, staleState)},
		{codes{kafka.ErrConcurrentTransactions}, txnAPIs, completing},
		{codes{kafka.ErrOperationNotAttempted}, apis{kmsg.AddPartitionsToTxn}, siblingFailed},
		{codes{kafka.ErrUnstableOffsetCommit}, apis{kmsg.OffsetFetch}, offsetPending},

		// Coordinators.
		{codes{kafka.ErrCoordinatorNotAvailable}, apis{kmsg.FindCoordinator}, ofLog(leaderless, justMoved, nodeDiskFailed, changingDirectory, allOf(notReplica, peersFailed))},
		{codes{kafka.ErrNotCoordinator}, coordinatorAPIs, ofLog(notLeader, nodeDiskFailed, changingDirectory, truncatingInMove)},
		{codes{kafka.ErrNotCoordinator}, txnAPIs, controllerSilent},                                                                  // it confirms the leader before a fatal error
		{codes{kafka.ErrCoordinatorLoadInProgress}, apis{kmsg.EndTxn}, controllerSilent},                                             // it allocates producer IDs
		{codes{kafka.ErrCoordinatorLoadInProgress}, coordinatorAPIs, ofLog(loading, underMinISR, nodeDiskFailed, changingDirectory)}, // a rejected append causes a reload
		{codes{kafka.ErrCoordinatorNotAvailable}, coordinatorAPIs, coordinatorFailed},
		{codes{kafka.ErrCoordinatorLoadInProgress}, apis{kmsg.OffsetFetch, kmsg.InitProducerID}, coordinatorFailed},
		{codes{kafka.ErrCoordinatorLoadInProgress}, apis{kmsg.TxnOffsetCommit}, anyOf(txnUnavailable, txnQueueFull, completing)},
		{codes{kafka.ErrCoordinatorLoadInProgress, kafka.ErrCoordinatorNotAvailable}, apis{kmsg.ListGroups}, ofTopic(kafka.OffsetsTopicName, unavailable)},

		// Groups.
		{codes{kafka.ErrMemberIDRequired}, apis{kmsg.JoinGroup}, withoutID},
		{codes{kafka.ErrUnknownMemberID}, memberAPIs, anyOf(notMember, staleState)},
		{codes{kafka.ErrUnknownMemberID}, apis{kmsg.LeaveGroup}, leavesTwice},
		{codes{kafka.ErrGroupIDNotFound}, memberAPIs, anyOf(allOf(notMember, anyOf(notJoining, otherType)), staleState)},
		{codes{kafka.ErrGroupIDNotFound}, commits, joinedWith(kmsg.ShareGroupHeartbeat)},
		{codes{kafka.ErrUnsupportedVersion}, apis{kmsg.OffsetCommit}, allOf(predatesMemberEpochs, joinedWith(heartbeats...))},
		{codes{kafka.ErrUnsupportedVersion}, apis{kmsg.ConsumerGroupHeartbeat}, featureOff("group.version")},
		{codes{kafka.ErrUnsupportedVersion}, apis{kmsg.StreamsGroupHeartbeat}, featureOff("streams.version")},
		{codes{kafka.ErrUnsupportedVersion}, append(apis{kmsg.ShareGroupHeartbeat}, shareAPIs...), featureOff("share.version")},
		{codes{kafka.ErrInvalidGroupID}, coordinatorAPIs, unnamedGroup},
		{codes{kafka.ErrGroupIDNotFound}, groupAdmin, anyOf(noGroup, staleState)},
		{codes{kafka.ErrFencedMemberEpoch}, heartbeats, anyOf(wrongEpoch, missedTooMuch, staleState)},
		{codes{kafka.ErrStaleMemberEpoch, kafka.ErrIllegalGeneration}, append(apis{kmsg.OffsetFetch}, commits...), anyOf(wrongEpoch, missedEpoch, staleState)},
		{codes{kafka.ErrIllegalGeneration}, slices.Concat(classicAPIs, commits), anyOf(wrongEpoch, missedEpoch, notMember, migrated, staleState)},
		{codes{kafka.ErrRebalanceInProgress}, classicAPIs, anyOf(rebalanced, migrated, mustRejoin, staleState)},
		{codes{kafka.ErrRebalanceInProgress}, apis{kmsg.SyncGroup}, ofLog(loading)},
		{codes{kafka.ErrRebalanceInProgress}, apis{kmsg.OffsetCommit}, unsynced},
		{codes{kafka.ErrFencedInstanceID}, memberAPIs, allOf(instanceShared, anyOf(notMember, staleState))},
		{codes{kafka.ErrUnreleasedInstanceID}, heartbeats, allOf(instanceHeld, anyOf(notLeft(byInstance), staleState))},
		{codes{kafka.ErrInconsistentGroupProtocol}, apis{kmsg.JoinGroup}, anyOf(otherType, otherProtocols, allOf(inConsumerGroup, configured("group.consumer.migration.policy")))},
		{codes{kafka.ErrNonEmptyGroup, kafka.ErrGroupSubscribedToTopic}, groupAdmin, allOf(notEmpty, anyOf(notLeft(byAnyone), staleState))},
		{codes{kafka.ErrGroupMaxSizeReached}, memberAPIs, configured("group.max.size", "group.consumer.max.size", "group.share.max.size", "group.streams.max.size")},

		// Share groups.
		{codes{kafka.ErrShareSessionNotFound, kafka.ErrInvalidShareSessionEpoch}, shareAPIs, anyOf(shareSessionBroken, nodeDown)},
		{codes{kafka.ErrInvalidRecordState}, shareAPIs, anyOf(notHeld, nodeDown, exiting, disabled("share.renew.acknowledge.enable"))},
		{codes{kafka.ErrInvalidRequest}, shareAPIs, notHeld},
		{codes{kafka.ErrOffsetNotAvailable}, apis{kmsg.ShareFetch}, peersFailed}, // the first offset needs the controller's latest settings
		{codes{kafka.ErrNotLeaderOrFollower, kafka.ErrFencedLeaderEpoch}, shareAPIs, anyOf(notLeader, deposed, acknowledgesOldEpoch)},
		{codes{kafka.ErrCoordinatorNotAvailable}, slices.Concat(shareAPIs, shareOffsets, apis{kmsg.DeleteGroups}), shareStateUnavailable},

		// Administration.
		{codes{kafka.ErrRequestTimedOut, kafka.ErrNotController}, forwarded, peersFailed},
		{codes{kafka.ErrTopicAlreadyExists}, apis{kmsg.CreateTopics}, exists},
		{codes{kafka.ErrInvalidPartitions}, apis{kmsg.CreatePartitions}, enoughPartitions},
		{codes{kafka.ErrInvalidReplicationFactor, kafka.ErrInvalidReplicaAssignment}, forwarded, brokerFenced},
		{codes{kafka.ErrElectionNotNeeded}, apis{kmsg.ElectLeaders}, anyOf(partitionIs(preferredLeads), leadsInLeaderRacks)},
		{codes{kafka.ErrPreferredLeaderNotAvailable}, apis{kmsg.ElectLeaders}, anyOf(partitionIs(preferredOutOfSync), brokerFenced, allOf(preferredAvoided, linkFailed), preferredDemoted)},
		{codes{kafka.ErrNoReassignmentInProgress}, apis{kmsg.AlterPartitionAssignments}, partitionIs(notMoving)},
		{codes{kafka.ErrReplicaNotAvailable}, apis{kmsg.AlterReplicaLogDirs}, anyOf(notReplica, storage, changingDirectory)},
		{codes{kafka.ErrKafkaStorageError}, apis{kmsg.AlterReplicaLogDirs, kmsg.DescribeLogDirs}, nodeDiskFailed},

		// Clients that provoke errors. They compare the codes with their own models, or rely on audits.
		{nil, nil, allOf(by("InvalidRequester", "Prober", "QuorumProbe", "StateWriter"), responded)},
		{codes{kafka.ErrInvalidRecord}, produce, allOf(by("Scratch"), compacted)},
		{codes{kafka.ErrProducerFenced, kafka.ErrInvalidProducerEpoch, kafka.ErrInvalidProducerIDMapping, kafka.ErrInvalidTxnState}, txnAPIs, by("RandomTxnClient")},
		{codes{kafka.ErrUnknownTopicOrPartition}, apis{kmsg.DeleteShareGroupOffsets}, by("RandomAdmin", "GroupAdmin")},
		{codes{kafka.ErrInvalidProducerEpoch, kafka.ErrTransactionCoordinatorFenced}, apis{kmsg.WriteTxnMarkers}, by("aborts")}, // the coordinator's marker came first
		{codes{kafka.ErrInvalidTransactionTimeout}, txnAPIs, by("RandomTxnClient")},
		{codes{kafka.ErrInvalidRequest, kafka.ErrInvalidCommitOffsetSize, kafka.ErrOffsetMetadataTooLarge}, nil, by("RandomAdmin", "RandomMember")},
		{codes{kafka.ErrInconsistentGroupProtocol, kafka.ErrUnknownServerError}, classicAPIs, by("RandomMember")},
		{codes{kafka.ErrInvalidConfig, kafka.ErrInvalidRequest, kafka.ErrInvalidUpdateVersion}, forwarded, by("switches")},
		{codes{kafka.ErrInvalidConfig}, forwarded, allOf(by("tier"), configured("remote.copy.lag.ms", "remote.copy.lag.bytes"))}, // the lag can exceed the local retention
	}
}

func responded(f *failure) bool  { return f.resp != nil }
func notJoining(f *failure) bool { return !f.joins() }
