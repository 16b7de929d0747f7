// Code generated from internal/protocol/extension/table by go generate; DO NOT EDIT.

package extension

// Requests.
const (
	KeyDurableReport = 10000
	RaftMagic        = 0xCD4C5246
)

// Tagged fields of requests and responses.
const (
	TagMirror             = 10200
	TagDurable            = 10000
	TagStreamWindow       = 10001
	TagStreamStep         = 10002
	TagMoreResponses      = 10000
	TagStoreGrant         = 10001
	TagStoreReference     = 10003
	TagStoreProbe         = 10001
	TagStoreUploads       = 10002
	TagStoreRanges        = 10003
	TagProducers          = 10001
	TagExactFetch         = 10201
	TagConfirmedFetch     = 10000
	TagFirstRecords       = 10002
	TagLevel              = 10000
	TagHistory            = 10001
	TagDrill              = 10100
	TagAssignsGroups      = 10105
	TagStateTopic         = 10300
	TagMarkerAttempt      = 10004
	TagTier               = 10003
	TagConfirmedQuorum    = 10000
	TagProposal           = 10000
	TagHandOver           = 10048
	TagDeletion           = 10049
	TagSuccessors         = 10047
	TagReplicaVerified    = 10000
	TagUserGroups         = 10105
	TagOperation          = 10100
	TagRepair             = 10147
	TagRepairData         = 10148
	TagStateTopicList     = 10300
	TagHealth             = 10400
	TagProbe              = 10500
	TagSchemas            = 10900
	TagRecoveryResults    = 10000
	TagDuplicateProcess   = 10000
	TagStalledDirs        = 10000
	TagWallClock          = 10001
	TagMedianClocks       = 10000
	TagResponder          = 10001
	TagSessionTimeout     = 10002
	TagTenantUsage        = 10003
	TagReachedBrokers     = 10004
	TagUnreachableBrokers = 10005
	TagLatency            = 10006
	TagAvoidedBrokers     = 10004
	TagVerdict            = 10010
	TagVoterReports       = 10008
	TagSurvey             = 10007
	TagSurveyGaps         = 10009
	TagMetadataDirectory  = 10000
	TagShareDue           = 10000
	TagShareEpochsBelow   = 10001
	TagShareEpochs        = 10003
	TagShareReplaces      = 10002
	TagShareInFlight      = 10400
	TagShareOrder         = 10401
)

// Operations.
const (
	OpBackupStatus          = 1
	OpBackupList            = 2
	OpBackupNow             = 3
	OpBackupVerify          = 4
	OpRestorePlan           = 5
	OpRestoreRead           = 6
	OpStoreReplace          = 48
	OpStoreRebuild          = 49
	OpBackupPing            = 64
	OpBackupHold            = 65
	OpBackupRelease         = 66
	OpBackupUpload          = 67
	OpBackupForwardedStatus = 68
	OpBackupForwardedNow    = 69
	OpRepairStatus          = "status"
	OpRepairDigest          = "digest"
	OpRepairAcceptLoss      = "accept-loss"
	OpRepairCopy            = "copy"
	OpRepairCleaned         = "cleaned"
	OpHealthReport          = "report"
	OpHealthAnnounce        = "announce"
	OpHealthForget          = "forget"
	OpHealthFile            = "file"
	OpHealthProfile         = "profile"
	OpMirrorAppend          = 1
	OpMirrorEnd             = 2
	OpMirrorSkip            = 3
	OpMirrorAbort           = 4
	OpMirrorReset           = 5
)

// Config resource types.
const (
	ResourceTenant     = 64
	ResourceEncryption = 101
)

// Tagged fields of records.
const (
	TagReplicaEnds         = 10000
	TagDemotion            = 10001
	TagKafkaHash           = 10000
	TagPlannedLeader       = 10001
	TagDeletedBelow        = 10002
	TagDeletedEpoch        = 10003
	TagDoubtful            = 10000
	TagDerivedConfig       = 10000
	TagFinalizedLevel      = 10000
	TagRequiredVersion     = 10001
	TagEntries             = 10000
	TagRoots               = 10001
	TagLastEpoch           = 10000
	TagTopologyDescription = 10000
)

// Metadata entries.
const (
	EntryBackupPrefix     = "backup/"
	EntryImportOrigin     = "import/origin"
	EntryImportSwitch     = "import/switch"
	EntryKeyVersions      = "keys/versions"
	EntryKeysMixed        = "keys/mixed"
	EntryKeyRingPrefix    = "keys/ring/"
	EntryKeyReportPrefix  = "keys/node/"
	EntryKeyDeletedPrefix = "keys/deleted/"
	EntryRecoveryPrefix   = "quorum/recovery/"
	EntryStateTopicPrefix = "state-topic/"
	EntryStoreID          = "store/id"
	EntryTombstonePrefix  = "store/deleted/"
	EntryUserRemoved      = "users/removed"
)

// Reserved values.
const (
	FeatureLevel        = "moldau.level"
	FeatureUnfinalized  = "moldau.unfinalized"
	FrameVersionLevel   = 100
	SnapshotHeaderLevel = 1
	OffsetTopicIDBytes  = 16
	ResetProducerID     = 0x7FFFFFFFFFFFFFFF
	CodecSealed         = 7
	HeaderStreamsOrigin = "__streams.origin"
)
