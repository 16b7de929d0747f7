package sasl

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"
)

// The names of the mechanisms.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI" // the embedding program implements it
)

// ErrRefused means that authentication failed.
var ErrRefused = errors.New("invalid credentials")

// Server is the server side of one SASL exchange.
type Server interface {
	// Step handles the client's message. Once it returns done, User returns the authenticated user.
	Step(in []byte) (out []byte, done bool, err error)
	User() string
}

// plainServer has one step.
type plainServer struct {
	check func(user, password string) bool
	user  string
}

// NewPlain returns the server side of a PLAIN exchange. check must compare in constant time.
func NewPlain(check func(user, password string) bool) Server { return &plainServer{check: check} }

func (s *plainServer) Step(in []byte) ([]byte, bool, error) {
	parts := bytes.Split(in, []byte{0})
	if len(parts) != 3 || len(parts[1]) == 0 || len(parts[2]) == 0 || !utf8.Valid(in) {
		return nil, false, errors.New("malformed PLAIN message: expected an authorization id, a user and a password")
	}
	as, user := string(parts[0]), string(parts[1])
	if as != "" && as != user || !s.check(user, string(parts[2])) {
		return nil, false, ErrRefused
	}
	s.user = user
	return nil, true, nil
}

func (s *plainServer) User() string { return s.user }

// bearerServer implements OAUTHBEARER.
type bearerServer struct {
	check     func(token string) (user string, err error)
	user      string
	rejection error
}

// NewBearer returns the server side of an OAUTHBEARER exchange.
func NewBearer(check func(token string) (user string, err error)) Server {
	return &bearerServer{check: check}
}

// invalidToken is the message that a client receives for a rejected token.
const invalidToken = `{"status":"invalid_token"}`

func (s *bearerServer) Step(in []byte) ([]byte, bool, error) {
	if s.rejection != nil { // the client has acknowledged the error
		return nil, false, s.rejection
	}
	token := ""
	for part := range strings.SplitSeq(string(in), "\x01") {
		if auth, ok := strings.CutPrefix(part, "auth="); ok && len(auth) > 7 && strings.EqualFold(auth[:7], "Bearer ") {
			token = strings.TrimSpace(auth[7:])
		}
	}
	if token == "" {
		return nil, false, errors.New("malformed OAUTHBEARER message: it has no token")
	}
	user, err := s.check(token)
	if err != nil {
		s.rejection = err
		return []byte(invalidToken), false, nil
	}
	s.user = user
	return nil, true, nil
}

func (s *bearerServer) User() string { return s.user }
