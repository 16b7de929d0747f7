package history

import (
	"errors"
	"fmt"
	"slices"
)

// Validate returns an error if the history violates the requirements for recorders. An invalid
// history gets no verdict.
func (h *History) Validate() error {
	topics := make(map[string]*Topic, len(h.Topics))
	for i := range h.Topics {
		t := &h.Topics[i]
		switch {
		case t.ID == "" || topics[t.ID] != nil:
			return fmt.Errorf("history: topic %q: empty or duplicate id", t.ID)
		case t.Durability != DurabilitySync && t.Durability != DurabilityOS:
			return fmt.Errorf("history: topic %q: durability %q is neither %q nor %q", t.ID, t.Durability, DurabilitySync, DurabilityOS)
		}
		topics[t.ID] = t
	}
	seen := make(map[int64]struct{}, len(h.Ops))
	for i := range h.Ops {
		op := &h.Ops[i]
		if _, twice := seen[op.ID]; twice || op.ID <= 0 {
			return fmt.Errorf("history: operation %d: id must be positive and unique", op.ID)
		}
		seen[op.ID] = struct{}{}
		if err := op.validate(); err != nil {
			return fmt.Errorf("history: operation %d (%s): %w", op.ID, op.Kind, err)
		}
		if needsTopic(op.Kind) {
			if t := topics[op.Topic]; t == nil || op.Partition < 0 || op.Partition >= t.Partitions {
				return fmt.Errorf("history: operation %d (%s): topic id %q partition %d was not declared", op.ID, op.Kind, op.Topic, op.Partition)
			}
		}
		if last := max(op.Invoke, op.Return); last > h.End {
			return fmt.Errorf("history: operation %d (%s): time %d is after the end time %d", op.ID, op.Kind, last, h.End)
		}
	}
	for _, e := range h.Events {
		if e.Kind == EventLog && !e.Log.valid() {
			return fmt.Errorf("history: topic id %q partition %d: the log is missing, or has an empty or unknown branch", e.Topic, e.Partition)
		}
	}
	return nil
}

func (l *Log) valid() bool {
	if l == nil {
		return false
	}
	for i, b := range l.Branches {
		if len(b.Batches) == 0 || b.Parent < Unknown || b.Parent >= i {
			return false
		}
	}
	return !slices.ContainsFunc(l.Leaders, func(x Leader) bool { return x.Branch < Unknown || x.Branch >= len(l.Branches) })
}

func (o *Op) validate() error {
	switch {
	case o.Client == "":
		return errors.New("no client")
	case o.Invoke < 0 || (o.Return < o.Invoke && o.Return != Never):
		return fmt.Errorf("invoked at %d, returned at %d", o.Invoke, o.Return)
	case o.Outcome != OutcomeOK && o.Outcome != OutcomeFailed && o.Outcome != OutcomeMaybe:
		return fmt.Errorf("outcome %q", o.Outcome)
	case o.OK() && o.Return == Never:
		return errors.New("ok without a response")
	case o.OK() && o.Code != 0:
		return fmt.Errorf("ok with error code %d", o.Code)
	case o.Outcome == OutcomeFailed && o.Code != 0 && Classify(o.Kind, o.Code) == OutcomeMaybe:
		return fmt.Errorf("outcome is failed, but error code %d does not rule out an effect", o.Code)
	}
	wants, known := o.bodyOf()
	if !known {
		return errors.New("unknown kind")
	}
	if !wants && (o.OK() || changes(o.Kind)) {
		return errors.New("missing body for this kind")
	}
	return o.validateBody()
}

// changes reports whether a kind needs its body even without a response, because the body describes
// the change that may have happened.
func changes(kind Kind) bool {
	switch kind {
	case KindProduce, KindCommitOffset, KindAlterConfig, KindAddPartitions, KindDeleteRecords, KindEndTxn, KindShareFetch, KindShareAck:
		return true
	}
	return false
}

func (o *Op) validateBody() error {
	switch {
	case o.Produce != nil && len(o.Produce.Records) == 0:
		return errors.New("no records")
	case o.Produce != nil && (o.Produce.Acks < -1 || o.Produce.Acks > 1):
		return fmt.Errorf("acks %d", o.Produce.Acks)
	}
	if o.Read != nil {
		for _, r := range o.Read.Records {
			if r.Offset < 0 {
				return fmt.Errorf("read a record at offset %d", r.Offset)
			}
		}
	}
	return nil
}

// bodyOf reports whether the body that the kind requires is present, and whether the kind is known.
func (o *Op) bodyOf() (there, known bool) {
	switch o.Kind {
	case KindProduce:
		return o.Produce != nil, true
	case KindFetch, KindPoll, KindScan, KindMetadataLog, KindRaftLog, KindMetadataImage:
		return o.Read != nil, true
	case KindListOffsets:
		return o.ListOffsets != nil, true
	case KindEpochEnd:
		return o.EpochEnd != nil, true
	case KindSessionFetch:
		return o.Session != nil, true
	case KindCommitOffset, KindFetchOffset:
		return o.Offset != nil, true
	case KindAssign, KindLeaveGroup, KindDeleteGroup:
		return o.Group != nil, true
	case KindAlterConfig, KindDescribeConfig:
		return o.Config != nil, true
	case KindCreateTopic, KindAddPartitions, KindDescribeTopic:
		return o.Layout != nil, true
	case KindInitProducerID:
		return o.Producer != nil, true
	case KindDeleteRecords:
		return o.Delete != nil, true
	case KindEndTxn:
		return o.Txn != nil, true
	case KindPartitionState:
		return o.State != nil, true
	case KindHoldTasks, KindCommitTasks:
		return o.Tasks != nil, true
	case KindShareFetch, KindShareAck, KindShareStart:
		return o.Share != nil, true
	case KindDurableEnd:
		return o.Durable != nil, true
	case KindSeek, KindDeleteTopic, KindMetadata:
		return true, true
	}
	return false, false
}

func needsTopic(kind Kind) bool {
	switch kind {
	case KindProduce, KindFetch, KindPoll, KindScan, KindListOffsets, KindEpochEnd, KindSeek, KindDeleteRecords, KindAddPartitions, KindDescribeTopic, KindDurableEnd,
		KindShareFetch, KindShareAck, KindShareStart:
		return true
	}
	return false
}
