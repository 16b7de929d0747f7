package metaimage

import (
	"iter"

	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Token returns the delegation token with the id, or nil.
func (m *Image) Token(id string) *metarecord.DelegationToken {
	t, _ := m.tokens.Get(id)
	return t
}

// Tokens yields the delegation tokens, sorted by id.
func (m *Image) Tokens() iter.Seq2[string, *metarecord.DelegationToken] { return m.tokens.All() }

// TokenCount returns the number of delegation tokens, including expired tokens that the controller
// has not removed yet.
func (m *Image) TokenCount() int { return m.tokens.Len() }
