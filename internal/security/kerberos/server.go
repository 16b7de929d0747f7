package kerberos

import (
	"errors"
	"fmt"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// tokenBytesMax is the maximum size of a client's token. Active Directory limits its tokens to
// 65,535 bytes.
const tokenBytesMax = 128 << 10

// step is the message that an exchange expects next.
type step int

const (
	stepContext  step = iota // the server expects the AP-REQ; the client has sent nothing
	stepMutual               // the client expects the AP-REP; the server expects the empty response to it
	stepLayers               // both sides expect the Wrap token about security layers
	stepFinished             // the exchange has succeeded or failed
)

var errFinished = errors.New("the GSSAPI exchange has ended")

// Server is the server side of one SASL exchange.
type Server struct {
	acceptor *Acceptor
	next     step
	context  gssContext
	user     string
	proved   bool
}

// NewServer starts an exchange.
func (a *Acceptor) NewServer() *Server { return &Server{acceptor: a} }

// User returns the user name of the client, or "" if the exchange has not succeeded.
func (s *Server) User() string {
	if !s.proved {
		return ""
	}
	return s.user
}

// Step handles the client's message and returns the response.
func (s *Server) Step(in []byte) (out []byte, done bool, err error) {
	current := s.next
	s.next = stepFinished
	switch {
	case len(in) > tokenBytesMax:
		err = fmt.Errorf("the GSSAPI token has %d bytes, but the maximum is %d", len(in), tokenBytesMax)
	case current == stepContext:
		out, err = s.accept(in)
	case current == stepMutual:
		out, err = s.offerLayers()
	case current == stepLayers:
		err = s.context.unwrapLayers(in)
		s.proved = err == nil
		return nil, s.proved, err
	default:
		err = errFinished
	}
	if err != nil {
		s.next = stepFinished
	}
	return out, false, err
}

// accept handles the AP-REQ.
func (s *Server) accept(token []byte) ([]byte, error) {
	var req messages.APReq
	if message, ok := unframe(tokenAPReq, token); !ok || req.Unmarshal(message) != nil {
		return nil, errors.New("the GSSAPI token is not a Kerberos 5 AP-REQ")
	}
	ticket, auth, err := s.acceptor.verify(&req)
	if err != nil {
		return nil, err
	}
	if s.user, err = s.acceptor.rules.user(principal{ticket.CName.NameString, ticket.CRealm}); err != nil {
		return nil, err
	}
	s.context = gssContext{key: ticket.Key, acceptor: true, sequence: uint64(uint32(auth.SeqNumber))}
	if len(auth.SubKey.KeyValue) > 0 {
		s.context.key = auth.SubKey
	}
	if err := checkKey(s.context.key); err != nil {
		return nil, err
	}
	if req.APOptions.At(flags.APOptionMutualRequired) == 0 && auth.Cksum.Checksum[gssFlagsOffset]&gssFlagMutual == 0 {
		return s.offerLayers()
	}
	s.next = stepMutual
	return s.prove(ticket.Key, &auth)
}

// prove returns the AP-REP, which proves that the server could decrypt the ticket. The AP-REP also
// carries a new key for the last step, so a recording of this exchange is useless even after the
// replay cache is lost.
func (s *Server) prove(sessionKey types.EncryptionKey, auth *types.Authenticator) ([]byte, error) {
	host := s.acceptor.cfg.Host
	s.context = gssContext{key: host.newKey(s.context.key.KeyType), acceptor: true, acceptorSubkey: true, sequence: uint64(host.newNumber())}
	part, err := asn1.Marshal(messages.EncAPRepPart{CTime: auth.CTime, Cusec: auth.Cusec, Subkey: s.context.key, SequenceNumber: int64(s.context.sequence)})
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(part, asnAppTag.EncAPRepPart), sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	rep, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, err
	}
	return frame(tokenAPRep, asn1tools.AddASNAppTag(rep, asnAppTag.APREP))
}

func (s *Server) offerLayers() ([]byte, error) {
	s.next = stepLayers
	return s.context.wrap([]byte(noSecurityLayer))
}
