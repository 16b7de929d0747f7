package metaimage

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Image is the metadata at one offset. Create one with New, a Loader or Apply.
type Image struct {
	clusterID string
	offset    int64
	epoch     int32
	contents
	open *transaction // nil outside a transaction
}

// contents holds the tables of an image. A copy of the struct shares all of them.
type contents struct {
	features    pmap.View[string, int16]
	brokers     pmap.View[int32, *Broker]
	controllers pmap.View[int32, *Controller]
	topics      pmap.View[kafka.UUID, *Topic]
	topicIDs    pmap.View[string, kafka.UUID]
	configs     pmap.View[ConfigKey, ConfigValue]
	quotas      pmap.View[string, *metarecord.ClientQuota]
	scram       pmap.View[scramKey, *metarecord.UserScramCredential]
	acls        pmap.View[kafka.UUID, *metarecord.AccessControlEntry]
	tokens      pmap.View[string, *metarecord.DelegationToken]
	entries     pmap.View[string, *metarecord.Entry]

	level          Level
	partitions     int                    // total over all topics
	producerIDs    metarecord.ProducerIDs // holds the next unallocated id
	hasProducerIDs bool
	zkMigration    int8 // preserved for migration back to Kafka; 0 if never written
}

// transaction is an open metadata transaction.
type transaction struct {
	name string
	next contents // includes the transaction's records so far
}

// New returns the empty image of a cluster. Its offset and epoch are -1.
func New(clusterID string) *Image {
	return &Image{clusterID: clusterID, offset: -1, epoch: -1, contents: contents{
		features:    pmap.New[string, int16](strings.Compare).View(),
		brokers:     pmap.New[int32, *Broker](cmp.Compare[int32]).View(),
		controllers: pmap.New[int32, *Controller](cmp.Compare[int32]).View(),
		topics:      pmap.New[kafka.UUID, *Topic](compareUUID).View(),
		topicIDs:    pmap.New[string, kafka.UUID](strings.Compare).View(),
		configs:     pmap.New[ConfigKey, ConfigValue](compareConfigKey).View(),
		quotas:      pmap.New[string, *metarecord.ClientQuota](strings.Compare).View(),
		scram:       pmap.New[scramKey, *metarecord.UserScramCredential](compareScramKey).View(),
		acls:        pmap.New[kafka.UUID, *metarecord.AccessControlEntry](compareUUID).View(),
		tokens:      pmap.New[string, *metarecord.DelegationToken](strings.Compare).View(),
		entries:     pmap.New[string, *metarecord.Entry](strings.Compare).View(),
	}}
}

func compareUUID(a, b kafka.UUID) int { return bytes.Compare(a[:], b[:]) }

// ClusterID returns the cluster id that the image was created with.
func (m *Image) ClusterID() string { return m.clusterID }

// Offset returns the offset of the last record applied, or -1 if there is none.
func (m *Image) Offset() int64 { return m.offset }

// Epoch returns the epoch (Raft term) of the last record applied, or -1 if there is none.
func (m *Image) Epoch() int32 { return m.epoch }

// Empty reports whether no record has been applied.
func (m *Image) Empty() bool { return m.offset < 0 }

// InTransaction reports whether a transaction is open, so that some applied records are not visible
// yet. Such an image cannot be written as a snapshot.
func (m *Image) InTransaction() bool { return m.open != nil }
