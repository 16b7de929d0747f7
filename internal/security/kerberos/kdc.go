package kerberos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// requestedLifetime is the lifetime that the client requests. The KDC may shorten it.
	requestedLifetime = 24 * time.Hour
	// referralsMax is the maximum number of realms between a client and a broker.
	referralsMax = 8
)

// kdcError is a KDC's rejection of a request.
type kdcError struct{ messages.KRBError }

func (e kdcError) Error() string {
	switch e.ErrorCode {
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN:
		return "the KDC does not know the client principal"
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return "the KDC does not know this service principal: check sasl.kerberos.service.name, and use the host name in the broker's principal"
	case errorcode.KDC_ERR_PREAUTH_FAILED:
		return errStaleKeytab.Error()
	case errorcode.KRB_AP_ERR_SKEW:
		return "clock skew too great: the KDC's time is " + stamp(e.STime)
	case errorcode.KRB_AP_ERR_TKT_EXPIRED:
		return "the ticket-granting ticket has expired: run kinit"
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		return "the KDC has no matching AES key for the principal: RC4, DES and Camellia are not supported"
	}
	return "the KDC rejected the request: " + errorcode.Lookup(e.ErrorCode)
}

var errStaleKeytab = errors.New("the key in the keytab does not match the key in the KDC: the keytab may have an old key version")

// call sends a request to the KDCs of a realm until one responds.
func (i *Initiator) call(ctx context.Context, realm string, req interface{ Marshal() ([]byte, error) }, rep unmarshaler) error {
	request, err := req.Marshal()
	if err != nil {
		return err
	}
	addresses := i.profile.kdcs(realm)
	if len(addresses) == 0 && i.profile.usesDNS() {
		addresses, err = i.host.FindKDCs(ctx, realm)
	}
	if len(addresses) == 0 {
		return errors.Join(fmt.Errorf("no KDC is known for realm %s: add it to [realms] in %s", realm, i.profile.source), err)
	}
	for _, address := range addresses {
		var response []byte
		if response, err = i.host.CallKDC(ctx, address, request); err != nil {
			continue
		}
		var rejection kdcError
		if rejection.Unmarshal(response) == nil {
			if err = rejection; rejection.ErrorCode == errorcode.KDC_ERR_SVC_UNAVAILABLE {
				continue
			}
			return err
		}
		if rep.Unmarshal(response) == nil {
			return nil
		}
		err = fmt.Errorf("the response of %s is malformed", address)
	}
	// The cause is not wrapped, because callers would attribute a network error to the broker.
	return fmt.Errorf("no KDC of realm %s responded: %v", realm, err)
}

func (i *Initiator) newBody(server principal, encryptionTypes []int32) messages.KDCReqBody {
	return messages.KDCReqBody{
		KDCOptions: types.NewKrbFlags(), Realm: server.realm, SName: server.wire(),
		Till: i.host.Now().UTC().Add(requestedLifetime).Truncate(time.Second), Nonce: i.host.newNumber(), EType: encryptionTypes,
	}
}

// requestTGT performs the AS exchange (RFC 4120, section 3.1). keys is sorted by version, newest
// first.
func (i *Initiator) requestTGT(ctx context.Context, keys []keytabEntry) (*credential, error) {
	client := keys[0].of
	keyOf := func(encryptionType int32) int {
		return slices.IndexFunc(keys, func(e keytabEntry) bool { return e.key.KeyType == encryptionType && e.version == keys[0].version })
	}
	req := messages.ASReq{KDCReqFields: messages.KDCReqFields{PVNO: iana.PVNO, MsgType: msgtype.KRB_AS_REQ}}
	// The keytab's encryption types come first. The KDC may need another type for the session key.
	offered := encryptionTypes()
	slices.SortStableFunc(offered, func(a, b int32) int { return min(keyOf(b), 0) - min(keyOf(a), 0) })
	req.ReqBody = i.newBody(ticketGranter(client.realm, client.realm), offered)
	req.ReqBody.CName = client.wire()
	var rep messages.ASRep
	err := i.call(ctx, client.realm, &req, &rep)
	if e := (kdcError{}); errors.As(err, &e) && e.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED {
		if req.PAData, err = i.preauthenticate(keys[max(0, keyOf(preferredType(e.EData)))].key); err == nil {
			err = i.call(ctx, client.realm, &req, &rep)
		}
	}
	if err != nil {
		return nil, err
	}
	c, err := openReply(&rep.KDCRepFields, keys[max(0, keyOf(rep.EncPart.EType))].key, keyusage.AS_REP_ENCPART, req.ReqBody.Nonce)
	if errors.Is(err, errIntegrity) {
		return nil, errStaleKeytab
	}
	return c, err
}

// preferredType returns the encryption type that the KDC requests for preauthentication, or 0.
func preferredType(errorData []byte) int32 {
	var methods types.PADataSequence
	if methods.Unmarshal(errorData) != nil {
		return 0
	}
	for _, m := range methods {
		if info, err := m.GetETypeInfo2(); err == nil && len(info) > 0 {
			return info[0].EType
		}
	}
	return 0
}

// preauthenticate returns an encrypted timestamp.
func (i *Initiator) preauthenticate(key types.EncryptionKey) (types.PADataSequence, error) {
	now := i.host.Now().UTC()
	timestamp, err := asn1.Marshal(types.PAEncTSEnc{PATimestamp: now.Truncate(time.Second), PAUSec: now.Nanosecond() / 1000})
	if err != nil {
		return nil, err
	}
	sealed, err := crypto.GetEncryptedData(timestamp, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := sealed.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}

// requestService returns a ticket for a service. It follows the trust path to the service's realm,
// and the referrals of KDCs (RFC 6806).
func (i *Initiator) requestService(ctx context.Context, tgt *credential, service principal) (*credential, error) {
	for range referralsMax {
		if len(tgt.server.parts) != 2 || tgt.server.parts[0] != "krbtgt" {
			return nil, fmt.Errorf("the KDC returned a ticket for %s", tgt.server)
		}
		target := service
		if realm := tgt.server.parts[1]; realm != service.realm {
			target = ticketGranter(service.realm, realm)
		}
		c, err := i.requestTicket(ctx, tgt, target)
		if err != nil || c.server.equal(service) {
			return c, err
		}
		if tgt = c; target.equal(service) && len(c.server.parts) == 2 { // a referral to the service's real realm
			service.realm = c.server.parts[1]
		}
	}
	return nil, fmt.Errorf("the path to the service passes through more than %d realms", referralsMax)
}

// requestTicket performs one TGS exchange (RFC 4120, section 3.3).
func (i *Initiator) requestTicket(ctx context.Context, tgt *credential, server principal) (*credential, error) {
	req := messages.TGSReq{KDCReqFields: messages.KDCReqFields{PVNO: iana.PVNO, MsgType: msgtype.KRB_TGS_REQ, ReqBody: i.newBody(server, encryptionTypes())}}
	types.SetFlag(&req.ReqBody.KDCOptions, flags.Canonicalize) // the KDC sends referrals only with this option
	body, err := req.ReqBody.Marshal()
	if err != nil {
		return nil, err
	}
	sum, err := checksum(tgt.key, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM, body)
	if err != nil {
		return nil, err
	}
	proof, err := tgt.apReq(tgt.authenticator(i.host.Now(), sum), keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR)
	if err != nil {
		return nil, err
	}
	req.PAData = types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}
	var rep messages.TGSRep
	if err := i.call(ctx, server.realm, &req, &rep); err != nil {
		return nil, err
	}
	return openReply(&rep.KDCRepFields, tgt.key, keyusage.TGS_REP_ENCPART_SESSION_KEY, req.ReqBody.Nonce)
}

// openReply decrypts a KDC's response. The server's name comes from the encrypted part, which an
// attacker cannot change.
func openReply(rep *messages.KDCRepFields, key types.EncryptionKey, usage uint32, nonce int) (*credential, error) {
	var part messages.EncKDCRepPart
	if err := open(key, usage, rep.EncPart, &part); err != nil {
		return nil, fmt.Errorf("cannot decrypt the KDC's response: %w", err)
	}
	if part.Nonce != nonce {
		return nil, errors.New("the KDC's response belongs to another request")
	}
	c := &credential{
		client: principal{rep.CName.NameString, rep.CRealm}, server: principal{part.SName.NameString, part.SRealm},
		ticket: rep.Ticket, key: part.Key, start: part.StartTime, end: part.EndTime,
	}
	if c.start.IsZero() {
		c.start = part.AuthTime
	}
	return c, checkKey(c.key)
}
