package kerberos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Client is the client side of one SASL exchange. It always requires mutual authentication.
type Client struct {
	host    Host
	ticket  *serviceTicket
	next    step
	sent    types.Authenticator
	context gssContext
}

// NewClient starts an exchange with the broker on a host. It contacts the KDC unless it has a
// ticket for that broker.
func (i *Initiator) NewClient(ctx context.Context, host string) (*Client, error) {
	ticket, err := i.ticketFor(ctx, host)
	if err != nil {
		return nil, err
	}
	return &Client{host: i.host, ticket: ticket}, nil
}

// Step handles the server's message and returns the next message. The first call has no input. The
// caller must send the message even if it is empty or done is set.
func (c *Client) Step(in []byte) (out []byte, done bool, err error) {
	current := c.next
	switch c.next = stepFinished; current {
	case stepContext:
		out, err = c.request()
	case stepMutual:
		out, err = []byte{}, c.verifyServer(in)
	case stepLayers:
		if err = c.context.unwrapLayers(in); err == nil {
			out, err = c.context.wrap([]byte(noSecurityLayer))
		}
	default:
		err = errFinished
	}
	if err != nil {
		return nil, false, err
	}
	c.next = current + 1
	return out, c.next == stepFinished, nil
}

// request returns the token with the AP-REQ.
func (c *Client) request() ([]byte, error) {
	c.context = gssContext{key: c.host.newKey(c.ticket.key.KeyType), sequence: uint64(c.host.newNumber())}
	sum := make([]byte, gssChecksumBytes)
	sum[0], sum[gssFlagsOffset] = 16, gssFlagMutual|gssFlagIntegrity // 16 zero bytes stand for no channel binding
	c.sent = c.ticket.authenticator(c.host.Now(), types.Checksum{CksumType: gssChecksumType, Checksum: sum})
	c.sent.SubKey, c.sent.SeqNumber = c.context.key, int64(c.context.sequence)
	req, err := c.ticket.apReq(c.sent, keyusage.AP_REQ_AUTHENTICATOR, flags.APOptionMutualRequired)
	if err != nil {
		return nil, err
	}
	return frame(tokenAPReq, req)
}

// verifyServer checks the AP-REP.
func (c *Client) verifyServer(token []byte) error {
	var rep messages.APRep
	var part messages.EncAPRepPart
	message, ok := unframe(tokenAPRep, token)
	err := errors.New("its response is not a Kerberos AP-REP")
	if ok && rep.Unmarshal(message) == nil {
		err = open(c.ticket.key, keyusage.AP_REP_ENCPART, rep.EncPart, &part)
	}
	if err == nil && (!part.CTime.Equal(c.sent.CTime) || part.Cusec != c.sent.Cusec) {
		err = errors.New("its AP-REP belongs to another request")
	}
	if err != nil {
		return fmt.Errorf("mutual authentication failed: the broker did not prove that it is %s: %w", c.ticket.server, err)
	}
	c.ticket.unconfirmed.Store(0)
	if len(part.Subkey.KeyValue) > 0 {
		c.context.key, c.context.acceptorSubkey = part.Subkey, true
	}
	return checkKey(c.context.key)
}

// authenticator returns an authenticator for the credential's client.
func (c *credential) authenticator(now time.Time, sum types.Checksum) types.Authenticator {
	return types.Authenticator{
		AVNO: iana.PVNO, CRealm: c.client.realm, CName: c.client.wire(), Cksum: sum,
		CTime: now.UTC().Truncate(time.Second), Cusec: now.Nanosecond() / 1000,
	}
}

// apReq returns an encoded AP-REQ that presents the credential.
func (c *credential) apReq(auth types.Authenticator, usage uint32, options ...int) ([]byte, error) {
	plaintext, err := auth.Marshal()
	if err != nil {
		return nil, err
	}
	req := messages.APReq{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REQ, APOptions: types.NewKrbFlags(), Ticket: c.ticket}
	types.SetFlags(&req.APOptions, options)
	if req.EncryptedAuthenticator, err = crypto.GetEncryptedData(plaintext, c.key, usage, 0); err != nil {
		return nil, err
	}
	return req.Marshal()
}
