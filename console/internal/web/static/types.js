// Type definitions for the JSON that the pages receive. Browsers never load this module.
//
// Most types mirror the Go structs in console/api, console/records and console/watch. Go encodes
// a nil slice or map as null, so those fields are nullable. A count or size of -1 is unknown, and
// -2 has not been computed yet. Timestamps are milliseconds since the Unix epoch.

// Clusters and sign-in.

/** @typedef {'good' | 'warn' | 'bad'} Level */
/** @typedef {{name: string, level: Level, text: string, nodes: number, registry: boolean, connect: boolean}} ClusterSummary */
/** @typedef {{clusters: ClusterSummary[], user: string, leaves: boolean, readOnly: boolean}} Session `leaves` is true if the user can sign out. */
/** @typedef {{password: boolean, provider?: string}} SignInMethods */
/** @typedef {{hits: {page: 'topic' | 'group', name: string}[]}} NameSearch */
/**
 * @typedef {{at: number, node: string, principal: string, host: string, request: string, resource?: string,
 *   name?: string, allowed: boolean, error?: string, settings?: string, values?: string, count: number}} AuditLine
 */
/**
 * @typedef {object} Activity It has either the audit log, or the other properties.
 * @property {{topic: string, lines: AuditLine[], older?: string, unread?: number[]}} [audit]
 * @property {string} [auditError]
 * @property {{at: number, who: string, did: string, what: string, values?: string, error?: string}[]} [changes]
 */

// Overview and brokers.

/** @typedef {{t: number, v: number}} Point */
/** @typedef {{ms: number, atLeast?: boolean}} TimeLag */
/** @typedef {{level: Level | 'unknown', text: string, page: string, name?: string, check: string, detail?: string, remedy: string, command: string, manual: string}} Issue */
/** @typedef {{path: string, bytes: number, total: number, free: number, error?: string}} LogDir */

/**
 * @typedef {object} Broker
 * @property {number} id
 * @property {string} host
 * @property {number} port
 * @property {string} [rack]
 * @property {number} leads The number of partitions that the broker leads.
 * @property {number} replicas
 * @property {number} bytes
 * @property {number} total
 * @property {number} free
 * @property {string} trouble The errors of its log directories.
 * @property {string} [down] Why the broker is out of service.
 * @property {LogDir[] | null} dirs
 */

/**
 * @typedef {object} Overview
 * @property {{level: Level | 'unknown', text: string, more: string, notes: Issue[]}} verdict The health of the cluster.
 * @property {{enabled: boolean, ageMs: number} | null} backup The age is -1 if there is no whole backup.
 * @property {Broker[] | null} nodes
 * @property {number} controller
 * @property {number} topics
 * @property {number} groups
 * @property {number} records
 * @property {number} bytes
 * @property {Point[] | null} written Messages per second.
 * @property {number | null} daysLeft Days until the first disk is full.
 * @property {boolean} counting
 * @property {boolean} stale
 */

/** @typedef {{committed: number, members: {id: number, logEnd: number, lag: number, voter: boolean, leading: boolean}[]}} Quorum */
/** @typedef {{state: string, version: number, masterKey: string, rotatedMs: number, mixed: boolean, waiting: string[], shredded: {topic: string, state: string}[]}} Encryption */
/**
 * @typedef {{encryption?: Encryption, nodes: Broker[] | null, controller: number, stale: boolean, quorum?: Quorum,
 *   quorumError?: string, versions?: Record<number, string>}} Brokers
 */
/** @typedef {{partitions: (Partition & {topic: string})[], total: number}} BrokerPartitions */
/** @typedef {{elected: number, failed: number}} Election */

/**
 * @typedef {object} ConfigEntry
 * @property {string} name
 * @property {string} value
 * @property {string} source
 * @property {boolean} own True if the value is set on this topic or broker instead of inherited.
 * @property {boolean} [sensitive]
 * @property {boolean} [readOnly]
 * @property {string} [default]
 * @property {string} [readable] The value with a unit.
 * @property {string} [readableDefault]
 * @property {string} [doc]
 */

// Topics.

/**
 * @typedef {object} TopicRow
 * @property {string} name
 * @property {boolean} [internal]
 * @property {number} partitions
 * @property {number} records
 * @property {boolean} [atMost] True if `records` is an upper bound.
 * @property {number} bytes
 * @property {number} [remoteBytes]
 * @property {number} rate
 * @property {string} [trouble] Describes offline or under-replicated partitions.
 * @property {number} groups
 * @property {TimeLag} behind
 * @property {Point[] | null} line
 * @property {string} [cleanup]
 * @property {string} [retention]
 */

/** @typedef {{topics: TopicRow[], total: number, hidden: number, counting: boolean}} TopicList */
/**
 * @typedef {{partition: number, leader: number, replicas: number[], isr: number[] | null, start: number,
 *   end: number, bytes: number, tier?: Tier, outdated?: boolean}} Partition
 */
/** @typedef {{localBytes: number, remoteBytes: number, localStartOffset: number, uploadLag: number, leader: {storeUp: boolean, cacheHits: number, cacheMisses: number}}} Tier */

/**
 * @typedef {object} Topic
 * @property {string} name
 * @property {boolean} internal
 * @property {number} bytes
 * @property {number} remoteBytes
 * @property {Partition[]} partitions
 * @property {number} replicas
 * @property {number} records
 * @property {boolean} atMost True if `records` is an upper bound.
 * @property {string} trouble
 * @property {{name: string, state: string, members: number, lag: number, behind: TimeLag}[]} groups
 * @property {Point[] | null} written
 */

/**
 * @typedef {{tiered?: boolean, mirror?: string, restoring?: boolean, flow?: string, tenant?: string,
 *   leaderRacks?: string[], storePath?: boolean, table?: boolean, error?: string}} TopicFeatures
 */
/** @typedef {{writers: {id: number, epoch: number, partitions: number, last: number, open: boolean}[], total: number}} Producers */
/** @typedef {{active: boolean, pending: number, throttle: number, slowed?: string, error?: string}} ReassignmentRun */
/** @typedef {{moves: {partition: number, copied: number, bytes: number}[], of: number, run?: ReassignmentRun}} Reassignments */
/** @typedef {{moves: {partition: number, from: number[], to: number[]}[], bytes: number}} ReassignmentPlan */

// Messages.

/** @typedef {'null' | 'json' | 'text' | 'binary'} Format Binary data is encoded in base64. */
/** @typedef {{type?: string, text?: string}} Display Data in a chosen or guessed format, such as int64. */
/** @typedef {{form: Format, text: string, display?: Display, schema?: string, error?: string, cut?: boolean, base64?: string, window?: {key: Payload, start: number, end?: number}}} Payload A key or value. `cut` is true if the text is truncated. */

/**
 * @typedef {object} Message
 * @property {number} partition
 * @property {number} offset
 * @property {number} timestamp
 * @property {Payload} key
 * @property {Payload} value
 * @property {boolean} [deadLetter]
 * @property {string} [suggestedWindow]
 * @property {[string, string][]} [headers]
 * @property {Format[]} [headerForms]
 * @property {Display[]} [headerDisplays]
 * @property {'aborted' | 'open'} [transaction]
 * @property {boolean} [masked]
 * @property {number} size
 */

/**
 * @typedef {{found: number, looked: number, total: number, bytes: number, ms: number, share: number, withheld?: number,
 *   unread?: {partitions: number[], cause: string}[], undecided?: number, doubt?: string, deleted?: number,
 *   position?: string}} Progress
 */
/** @typedef {{records?: Message[], progress: Progress, done?: boolean, ended?: string}} SearchUpdate */
/** @typedef {{to: Record<string, number>, unknown: number, skipped?: Record<string, number>, removed?: boolean, progress: Progress, done?: boolean}} RedriveUpdate */
/**
 * @typedef {{records: number, tombstones?: number, first?: Message[] | null, ignored?: string[],
 *   notStored?: string}} ImportResult
 * Only a dry run has more than `records`.
 */
/**
 * @typedef {object} Job An import or a redrive.
 * @property {string} id
 * @property {'import' | 'redrive'} kind
 * @property {string} topic
 * @property {number} started
 * @property {'waiting' | 'running' | 'stopped' | 'interrupted' | 'failed' | 'done'} state
 * @property {string} [error]
 * @property {string} query With `body` or the file, it forms the request that continues the job.
 * @property {string} [body]
 * @property {number} total 0 if it is unknown.
 * @property {number} sent
 * @property {Record<string, number>} to
 * @property {Record<string, number>} [skipped]
 * @property {boolean} [removed]
 * @property {boolean} stored Whether the job can be continued.
 */

// Consumer groups.

/**
 * @typedef {object} GroupRow
 * @property {string} name
 * @property {string} type
 * @property {string} state
 * @property {number} members
 * @property {number} topics
 * @property {number} lag
 * @property {TimeLag} behind
 * @property {number} rate
 * @property {InFlight} [inFlight]
 * @property {string} [error]
 * @property {Point[] | null} line
 */

/** @typedef {{groups: GroupRow[], total: number, hidden: number, counting: boolean}} GroupList */
/** @typedef {{id: string, instance?: string, client: string, host: string, protocol?: string, assigned: Record<string, number[] | null> | null, tasks?: Tasks}} Member */
/** @typedef {{processId: string, endpoint?: string, active: string[], standby: string[], warmup: string[]}} Tasks */
/** @typedef {{topic: string, partition: number, committed: number, end: number, lag: number, behind: TimeLag, member?: string, unknown?: boolean, inFlight?: InFlight}} GroupOffset */
/** @typedef {{acquired: number, delayed: number, archiving: number, order?: KeyOrder}} InFlight */
/** @typedef {{waiting: number, limit?: string, stalledMs: number, blockers: Blocker[] | null}} KeyOrder */
/** @typedef {{offset: number, state: string, member?: string, deliveries: number, waiting: number}} Blocker */
/**
 * @typedef {object} Queue
 * @property {Partial<Record<string, string>>} configs
 * @property {Record<string, number>} deadLetters The number of records, by topic.
 * @property {string} [error]
 */
/** @typedef {{id: string, sources?: string[], repartitionSources?: string[], repartitionSinks?: string[], changelogs?: string[]}} Subtopology */

/**
 * @typedef {object} Group
 * @property {string} type
 * @property {string} state
 * @property {Member[]} members
 * @property {GroupOffset[]} offsets
 * @property {InFlight | null} inFlight
 * @property {Subtopology[] | null} topology
 * @property {boolean} partial True if the user may not describe all of its topics.
 * @property {string} error
 * @property {number} lag
 * @property {TimeLag} behind
 * @property {string} pace The end of a sentence that states whether the group is catching up.
 * @property {Point[] | null} lagLine
 * @property {Point[] | null} behindLine
 */

/** @typedef {{moves: {topic: string, partition: number, from: number, to: number}[], again: number, skipped: number, omitted: number}} ResetPlan */

// ACLs, users and quotas.

/** @typedef {{principal: string, host: string, resource: string, name: string, pattern: string, operation: string, permission: string}} Acl */
/** @typedef {{name: string, mechanisms: string[] | null}} User */
/** @typedef {{who: string, of: Record<string, string>, values: Partial<Record<string, number>>}} Quota */
/**
 * @typedef {{rules: Acl[], rulesError: string, rulesWarning?: string, users: User[], usersError: string,
 *   superUsers: string[], quotas: Quota[], quotasError: string}} Access
 */
/** @typedef {{access: string[], removable: string[], lastAdministrator: boolean, invalidName: string}} UserAccess */
/** @typedef {{allowed: boolean, why: string, notes?: string[]}} AccessDecision */

// The Schema Registry's REST API.

/** @typedef {{name: string, subject: string, version: number}} SchemaReference */
/**
 * @typedef {{id: number, version: number, schema: string, schemaType?: string,
 *   references?: SchemaReference[]}} SchemaVersion
 */
/** @typedef {{name: string, depth: number, type: string, required?: boolean, default?: string, doc?: string, recursive?: boolean}} SchemaField The console derives it from a schema. */
/** @typedef {{compatibilityLevel?: string, compatibility?: string}} RegistryConfig */
/** @typedef {{is_compatible: boolean, messages?: string[]}} Compatibility */

// Kafka Connect's REST API.

/** @typedef {Record<string, string>} ConnectorConfig */
/** @typedef {{state: string, worker_id: string, trace?: string}} RunState */
/** @typedef {{type: string, connector: RunState, tasks: (RunState & {id: number})[]}} ConnectorStatus */
/** @typedef {Record<string, {status: ConnectorStatus, info: {type?: string, config: ConnectorConfig}}>} ConnectorList */
/** @typedef {{partition: Record<string, unknown> | null, offset: Record<string, unknown> | null}} ConnectorOffset */
/** @typedef {{class: string, type: string, about?: string, also?: string[]}} Plugin */
/** @typedef {{name: string, type: string, documentation: string, required: boolean, default_value: string | null, group?: string | null, display_name?: string, importance?: string}} PropertyDefinition */
/** @typedef {{definition: PropertyDefinition, value: {errors: string[], recommended_values?: string[]}}} ValidatedProperty */

// SQL.

/** @typedef {{name: string, kind: string, topic: string, rate?: number, window?: {type: string}, columns: {name: string, type: string, key?: boolean}[]}} SqlSource */
/** @typedef {{processedRecords: number, lag: number, lateRecords: number, processingErrors: number, failures: number}} SqlStats */
/**
 * @typedef {{id: string, state: string, rebuild?: string, sources: string[], sinks: string[], stats: SqlStats,
 *   errors: {timestamp: number, errorMessage: string}[]}} SqlQuery
 */
/** @typedef {{sources: SqlSource[], queries: SqlQuery[], functions: string[], keywords: string[]}} SqlCatalog */
/** @typedef {{columns: string[], types?: string[], live?: boolean, keyed?: boolean, key?: number[]}} SqlTable */
/** @typedef {(string | null)[]} SqlRow */
/** @typedef {{message: string, line: number, column: number}} SqlFailure */
/** @typedef {{properties?: Record<string, string>, variables?: Record<string, string>}} SqlSession */
/**
 * @typedef {{begin?: {change?: string}, text?: string, warning?: string, table?: SqlTable, row?: SqlRow,
 *   deleted?: SqlRow, session?: SqlSession, failure?: SqlFailure, done?: boolean}} SqlEvent
 */

// Balance.

/**
 * @typedef {{id: number, rack: string, offline: boolean, cordoned: boolean, demoted: boolean, capacityBytes: number, otherBytes: number,
 *   bytes: number, replicas: number, leaders: number, bytesInPerSecond: number, bytesOutPerSecond: number}} BrokerLoad
 */
/** @typedef {{topic: string, partition: number, from: number[], to: number[], bytes: number, reason: string}} BalanceMove */
/**
 * @typedef {{moves: BalanceMove[], unmet: {goal: string, reason: string}[], before: BrokerLoad[], after: BrokerLoad[], bytes: number,
 *   moveCount: number, copies: number, leaderChanges: number, durationMs: number, bytesPerSecond: number}} BalancePlan
 */
/** @typedef {{topic: string, partition: number, from?: number[], to?: number[], bytesCopied: number, bytesTotal: number, error?: string}} RunningMove */
/**
 * @typedef {{moves: RunningMove[], pending: number, running: number, done: number, failed: number, canceled: number,
 *   bytesCopied: number, bytesTotal: number, throttle: number, slowed?: string}} BalanceProgress
 */
/** @typedef {{reason: string, moves: number, bytes: number, startMs: number, endMs?: number, stop?: string, stopReason?: string, outcome?: string, error?: string}} BalanceTask */
/** @typedef {{reason: string, moves: number, blocked?: string, waiting?: string}} BalanceFinding */
/**
 * @typedef {{plan: BalancePlan, progress?: BalanceProgress | null, mode?: string, kind?: string, error?: string,
 *   findings?: BalanceFinding[], task?: BalanceTask | null, history?: BalanceTask[],
 *   partial?: boolean, balancerError?: string}} BalanceStatus
 */

// Backups.

/** @typedef {{sequence: number, timeMs: number, partial: boolean, damaged?: boolean}} RestorePoint */
/**
 * @typedef {{enabled: boolean, coordinator: number, intervalMs: number, retentionMs?: number, newest?: RestorePoint, ageMs: number, missing?: string[],
 *   uploadedBytes: number, error?: string, verifiedMs?: number, verifyError?: string, restoring?: string[], retentionPaused: boolean}} BackupStatus
 */
/** @typedef {{supported: boolean, status?: BackupStatus}} Backups */
/** @typedef {{done: boolean, point: RestorePoint, partitions: number, bytes: number, totalBytes: number, missing?: string[] | null, problems?: string[]}} BackupUpdate */

// Mirrors.

/** @typedef {{state: string, lagRecords: number, lagMs: number}} MirrorLag */
/** @typedef {MirrorLag & {topic: string, partitions: {partition: number, reason: string}[]}} MirrorTopic */
/** @typedef {MirrorLag & {name: string, source: string, instances: string[], problems?: string[], topics: MirrorTopic[]}} Mirror */

// Tenants.

/** @typedef {{topics: number, partitions: number, bytes: number, connections: number, produceByteRate: number, consumeByteRate: number}} TenantUsage */
/** @typedef {{name: string, prefix: string, members: string[], limits: Partial<Record<string, number>>, usage: TenantUsage}} Tenant */
/** @typedef {{supported: boolean, tenants: Tenant[]}} Tenants */

export {};
