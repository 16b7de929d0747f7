package raftmeta

import "github.com/hashicorp/raft"

// votes wraps a StableStore and reports the votes that Raft stores. Raft grants a vote only after
// storing it. Only Raft's main goroutine writes votes.
type votes struct {
	raft.StableStore
	report func(to string, term uint64)
	term   uint64
}

// TellVotes returns a store that calls report with the candidate's address and the term for every
// stored vote. report must not block.
func TellVotes(s raft.StableStore, report func(to string, term uint64)) raft.StableStore {
	return &votes{StableStore: s, report: report}
}

// SetUint64 implements raft.StableStore.
func (v *votes) SetUint64(key []byte, val uint64) error {
	if string(key) == keyLastVoteTerm {
		v.term = val
	}
	return v.StableStore.SetUint64(key, val)
}

// Set implements raft.StableStore.
func (v *votes) Set(key, val []byte) error {
	err := v.StableStore.Set(key, val)
	if err == nil && string(key) == keyLastVoteCand {
		v.report(string(val), v.term)
	}
	return err
}
