package sasl

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"
)

// Credential is a SCRAM credential. It can verify a password but does not contain it.
type Credential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int
}

func hashOf(mechanism string) func() hash.Hash {
	if mechanism == ScramSHA512 {
		return sha512.New
	}
	return sha256.New
}

func mac(h func() hash.Hash, key []byte, text string) []byte {
	m := hmac.New(h, key)
	m.Write([]byte(text)) // a hash never fails
	return m.Sum(nil)
}

func digest(h func() hash.Hash, b []byte) []byte {
	d := h()
	d.Write(b)
	return d.Sum(nil)
}

// Salted returns the salted password, as AlterUserScramCredentials sends it.
func Salted(mechanism, password string, salt []byte, iterations int) ([]byte, error) {
	h := hashOf(mechanism)
	return pbkdf2.Key(h, password, salt, iterations, h().Size())
}

// salter is Salted or an equivalent function.
type salter func(mechanism, password string, salt []byte, iterations int) ([]byte, error)

// Derive returns the credential for a password.
func Derive(mechanism, password string, salt []byte, iterations int) (Credential, error) {
	return derive(Salted, mechanism, password, salt, iterations)
}

func derive(by salter, mechanism, password string, salt []byte, iterations int) (Credential, error) {
	salted, err := by(mechanism, password, salt, iterations)
	if err != nil {
		return Credential{}, err
	}
	h := hashOf(mechanism)
	return Credential{
		Salt: salt, Iterations: iterations, StoredKey: digest(h, mac(h, salted, "Client Key")), ServerKey: mac(h, salted, "Server Key"),
	}, nil
}

// Proves reports whether password matches the credential.
func (c Credential) Proves(mechanism, password string) bool {
	d, err := Derive(mechanism, password, c.Salt, c.Iterations)
	return err == nil && subtle.ConstantTimeCompare(d.StoredKey, c.StoredKey) == 1
}

type scramServer struct {
	hash  func() hash.Hash
	find  func(user string) (Credential, bool)
	nonce string
	// findToken is nil if delegation tokens are not accepted.
	findToken func(id string) (Credential, bool)

	user       string
	credential Credential
	first      string // the messages so far, in the form in which they are signed
	combined   string
	doubled    string // the nonce as librdkafka before 2.6.1 sends it: the client's nonce followed by combined
	proved     bool
}

// NewScram returns the server side of a SCRAM exchange. nonce must be unique to this exchange.
// If the client sends the extension tokenauth=true, its user name is the ID of a delegation token,
// and findToken supplies the credential. A nil findToken rejects all tokens.
func NewScram(mechanism, nonce string, find, findToken func(name string) (Credential, bool)) Server {
	return &scramServer{hash: hashOf(mechanism), find: find, findToken: findToken, nonce: nonce}
}

func (s *scramServer) User() string {
	if !s.proved {
		return ""
	}
	return s.user
}

func (s *scramServer) Step(in []byte) ([]byte, bool, error) {
	if s.first == "" {
		out, err := s.begin(string(in))
		return out, false, err
	}
	out, err := s.finish(string(in))
	return out, err == nil, err
}

var errScram = errors.New("malformed SCRAM message")

// begin handles the client's first message, "n,[a=authzid],n=user,r=nonce".
func (s *scramServer) begin(in string) ([]byte, error) {
	parts := strings.SplitN(in, ",", 3)
	if len(parts) != 3 || parts[0] != "n" {
		return nil, fmt.Errorf("%w: channel binding is not supported", errScram)
	}
	bare := parts[2]
	user, nonce, ok := parseFirst(bare)
	if !ok {
		return nil, errScram
	}
	if as, given := strings.CutPrefix(parts[1], "a="); given && as != user {
		return nil, ErrRefused
	}
	s.user = saslName(user)
	find := s.find
	if namesToken(bare) {
		find = s.findToken
	}
	if find == nil {
		return nil, ErrRefused
	}
	if s.credential, ok = find(s.user); !ok {
		return nil, ErrRefused
	}
	s.combined = nonce + s.nonce
	s.doubled = nonce + s.combined
	serverFirst := "r=" + s.combined + ",s=" + base64.StdEncoding.EncodeToString(s.credential.Salt) + ",i=" + strconv.Itoa(s.credential.Iterations)
	s.first = bare + "," + serverFirst
	return []byte(serverFirst), nil
}

// parseFirst parses "n=user,r=nonce", which extensions may follow.
func parseFirst(bare string) (user, nonce string, ok bool) {
	fields := strings.Split(bare, ",")
	if len(fields) < 2 {
		return "", "", false
	}
	user, a := strings.CutPrefix(fields[0], "n=")
	nonce, b := strings.CutPrefix(fields[1], "r=")
	return user, nonce, a && b && user != "" && nonce != ""
}

// saslName decodes the two escapes of a SCRAM user name.
func saslName(s string) string { return strings.NewReplacer("=2C", ",", "=3D", "=").Replace(s) }

// finish checks the client's proof: "c=biws,r=nonce,p=proof".
func (s *scramServer) finish(in string) ([]byte, error) {
	at := strings.LastIndex(in, ",p=")
	if at < 0 {
		return nil, errScram
	}
	fields := strings.Split(in[:at], ",")
	proof, err := base64.StdEncoding.DecodeString(in[at+3:])
	if err != nil || len(fields) < 2 || !strings.HasPrefix(fields[0], "c=") || fields[1] != "r="+s.combined && fields[1] != "r="+s.doubled {
		return nil, errScram
	}
	signed := s.first + "," + in[:at]
	signature := mac(s.hash, s.credential.StoredKey, signed)
	if len(proof) != len(signature) {
		return nil, ErrRefused
	}
	subtle.XORBytes(proof, proof, signature)
	if subtle.ConstantTimeCompare(digest(s.hash, proof), s.credential.StoredKey) != 1 {
		return nil, ErrRefused
	}
	s.proved = true
	return []byte("v=" + base64.StdEncoding.EncodeToString(mac(s.hash, s.credential.ServerKey, signed))), nil
}

// Client is the client side of a SASL exchange.
type Client interface {
	// Step handles the server's message. The first call has no input.
	Step(in []byte) (out []byte, done bool, err error)
}

type plainClient struct{ user, password string }

// NewPlainClient returns a PLAIN client.
func NewPlainClient(user, password string) Client { return plainClient{user, password} }

func (c plainClient) Step([]byte) ([]byte, bool, error) {
	return []byte("\x00" + c.user + "\x00" + c.password), true, nil
}

type scramClient struct {
	salt                             salter
	mechanism, user, password, nonce string
	first                            string
	verify                           []byte
}

// NewScramClient returns a SCRAM client. It also verifies that the server knows the credential.
func NewScramClient(mechanism, user, password, nonce string) Client {
	return &scramClient{salt: Salted, mechanism: mechanism, user: user, password: password, nonce: nonce}
}

func (c *scramClient) Step(in []byte) ([]byte, bool, error) {
	switch {
	case c.first == "":
		c.first = "n=" + strings.NewReplacer("=", "=3D", ",", "=2C").Replace(c.user) + ",r=" + c.nonce
		return []byte("n,," + c.first), false, nil
	case c.verify == nil:
		out, err := c.prove(string(in))
		return out, false, err
	}
	if !bytes.Equal(in, c.verify) {
		return nil, false, errors.New("the server's SCRAM signature is invalid: it does not know this node's password")
	}
	return nil, true, nil
}

func (c *scramClient) prove(in string) ([]byte, error) {
	fields := strings.Split(in, ",")
	if len(fields) < 3 || !strings.HasPrefix(fields[0], "r="+c.nonce) || !strings.HasPrefix(fields[1], "s=") || !strings.HasPrefix(fields[2], "i=") {
		return nil, errScram
	}
	salt, err := base64.StdEncoding.DecodeString(fields[1][2:])
	iterations, err2 := strconv.Atoi(fields[2][2:])
	if err != nil || err2 != nil || iterations < 1 || iterations > 1<<20 {
		return nil, errScram
	}
	salted, err := c.salt(c.mechanism, c.password, salt, iterations)
	if err != nil {
		return nil, err
	}
	h := hashOf(c.mechanism)
	last := "c=biws," + fields[0]
	signed := c.first + "," + in + "," + last
	key := mac(h, salted, "Client Key")
	subtle.XORBytes(key, key, mac(h, digest(h, key), signed))
	c.verify = []byte("v=" + base64.StdEncoding.EncodeToString(mac(h, mac(h, salted, "Server Key"), signed)))
	return []byte(last + ",p=" + base64.StdEncoding.EncodeToString(key)), nil
}
