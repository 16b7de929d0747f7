package produce

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
)

// rejections records why brokers rejected the batches of each partition. The client library
// discards the broker's error messages, and does not report errors that it retries.
type rejections struct {
	mu      sync.Mutex
	reasons map[error]string         // the most recent message for each error code
	newest  map[int32]string         // the error of the most recent batch
	first   map[int32]batchRejection // the first rejection for invalid records since the last reset
	resetAt time.Time                // the time of the last reset
}

// batchRejection is the reason why a broker rejected a batch.
type batchRejection struct {
	text    string
	records map[int]string // errors of individual records, by their index in the batch
}

func newRejections() *rejections {
	return &rejections{reasons: map[error]string{}, newest: map[int32]string{}, first: map[int32]batchRejection{}}
}

// isRecordError reports whether a broker rejected records because of their content. Such records
// were not written, and a retry would fail too.
func isRecordError(err error) bool {
	return slices.ContainsFunc([]error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp},
		func(code error) bool { return errors.Is(err, code) })
}

// observe parses a Produce response for one topic. The request was sent at the given time.
//
//	| correlation id i32 | tags, from version 9 on | response |
func (r *rejections) observe(sent time.Time, version int16, response []byte) {
	const correlationLen = 4
	resp := kmsg.NewPtrProduceResponse()
	resp.SetVersion(version)
	skip := correlationLen
	if resp.IsFlexible() {
		skip++ // brokers send no tagged fields in the header
	}
	if len(response) < skip || resp.ReadFrom(response[skip:]) != nil {
		return // the client library reports the malformed response
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r.note(sent, &p)
		}
	}
}

func (r *rejections) note(sent time.Time, p *kmsg.ProduceResponseTopicPartition) {
	code := kerr.ErrorForCode(p.ErrorCode)
	if code == nil {
		delete(r.newest, p.Partition)
		return
	}
	message := ""
	if p.ErrorMessage != nil {
		message = *p.ErrorMessage
	}
	r.reasons[code] = message
	why := batchRejection{text: admin.RequestError(code, message).Error(), records: map[int]string{}}
	r.newest[p.Partition] = why.text
	// After a rejection, the client library fails all later batches that are in flight. Their
	// records may already have been resent in different batches, so the indexes in a late response
	// do not apply to them.
	late := sent.Before(r.resetAt)
	if _, before := r.first[p.Partition]; before || late || !isRecordError(code) {
		return
	}
	for _, e := range p.ErrorRecords {
		why.records[int(e.RelativeOffset)] = why.text
		if e.ErrorMessage != nil {
			why.records[int(e.RelativeOffset)] = admin.RequestError(code, *e.ErrorMessage).Error()
		}
	}
	r.first[p.Partition] = why
}

// latest returns the error of a partition's most recent batch, or "".
func (r *rejections) latest(partition int32) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.newest[partition]
}

// withReason adds the broker's message to an error code of the client library.
func (r *rejections) withReason(err error) error {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return admin.RequestError(err, r.reasons[code])
}

// reset clears the recorded rejections before the next records are sent.
func (r *rejections) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.first)
	r.resetAt = time.Now()
}

// firstOf returns the first permanent rejection in a partition since the last reset. Later batches
// fail only as a consequence of it.
func (r *rejections) firstOf(partition int32) batchRejection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.first[partition]
}
