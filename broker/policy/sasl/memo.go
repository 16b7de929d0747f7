package sasl

import "sync"

// memoLenMax is the maximum number of passwords in a Memo.
const memoLenMax = 16

// Memo caches the salted forms of a node's own passwords. Salting is deliberately slow. If it ran
// for every connection, busy nodes would time out, and each retry would add more load. The zero
// value is ready to use, and is safe for concurrent use.
type Memo struct {
	mu     sync.Mutex
	salted map[salting][]byte
}

type salting struct {
	mechanism, password, salt string
	iterations                int
}

// Derive is like the function Derive, with a cache.
func (m *Memo) Derive(mechanism, password string, salt []byte, iterations int) (Credential, error) {
	return derive(m.salt, mechanism, password, salt, iterations)
}

// NewScramClient is like the function NewScramClient, with a cache.
func (m *Memo) NewScramClient(mechanism, user, password, nonce string) Client {
	return &scramClient{salt: m.salt, mechanism: mechanism, user: user, password: password, nonce: nonce}
}

// salt is a caching salter. Callers must not modify its result.
func (m *Memo) salt(mechanism, password string, salt []byte, iterations int) ([]byte, error) {
	key := salting{mechanism, password, string(salt), iterations}
	m.mu.Lock()
	salted, known := m.salted[key]
	m.mu.Unlock()
	if known {
		return salted, nil
	}
	salted, err := Salted(mechanism, password, salt, iterations)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.salted == nil || len(m.salted) >= memoLenMax {
		m.salted = map[salting][]byte{}
	}
	m.salted[key] = salted
	return salted, nil
}
