// Package pki decides which certificate the nodes of a cluster present and which authorities they
// trust. Nodes reload both from a mounted Secret, each at a different time, so every change must
// work while some nodes still have the previous files.
//
// An [Issuer] or the user supplies the target [Identity], and [Rollout] leads the nodes there. Each
// value is stored in one Secret, so that each transition is one atomic write.
package pki

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/moldau/moldau/secure"
)

// The lifetimes of generated certificates. Each is replaced when a third of its lifetime remains.
const (
	authorityLife   = 10 * 365 * 24 * time.Hour
	certificateLife = 365 * 24 * time.Hour
)

// Issuer is the state of a generated certificate authority (CA). A replacement has three stages:
// the nodes trust the next CA, the next CA signs, and the nodes stop trusting the previous CA.
//
// Every stage issues a new certificate. A node that presents it has therefore also loaded the
// stage's authorities, which are in the same Secret.
type Issuer struct {
	Signer   []byte `json:"signer"`             // key and certificate
	Next     []byte `json:"next,omitempty"`     // key and certificate
	Previous []byte `json:"previous,omitempty"` // certificate
	// NextSince is the creation time of Next.
	NextSince time.Time `json:"nextSince,omitzero"`
	Identity  Identity  `json:"identity"`
	// Renewed and Replaced are the latest requests that have been carried out.
	Renewed  string `json:"renewed,omitempty"`
	Replaced string `json:"replaced,omitempty"`
}

// Request is the input of Issuer.Advance.
type Request struct {
	Name   string   // of the cluster
	Hosts  []string // that the certificate must cover
	Now    time.Time
	Random io.Reader
	// Renew and Replace request a new certificate or a new CA when they change to a non-empty value.
	Renew, Replace string
	// Overlap is the time that clients have to trust the next CA before it signs.
	Overlap time.Duration
	// Served means that every node presents the issuer's current certificate.
	Served bool
}

// Advance returns the next state and a description of the change. The description is empty if
// nothing has changed.
func (i Issuer) Advance(r Request) (next Issuer, change string, err error) {
	if change, err = i.advanceAuthority(r); err != nil {
		return i, "", err
	}
	if change == "" {
		_, hosts, end, err := secure.Issued(i.Identity.KeyPair)
		if err == nil && !i.due(end, r.Now) && slices.Equal(hosts, r.Hosts) && (r.Renew == "" || r.Renew == i.Renewed) {
			return i, "", nil
		}
		change = "renewed the certificate of the nodes"
	}
	signer, err := secure.ReadAuthority(i.Signer)
	if err != nil {
		return i, "", fmt.Errorf("cannot read the certificate authority: %w", err)
	}
	i.Renewed, i.Identity.Trusted = r.Renew, slices.Concat(i.Previous, signer.Certificate(), certificatesOf(i.Next))
	i.Identity.KeyPair, err = signer.Issue(r.Random, r.Name, r.Hosts, r.Now, certificateLife)
	return i, change, err
}

// due reports whether a certificate must be renewed. A certificate cannot outlive its CA, so
// renewing it near the CA's end would gain nothing.
func (i Issuer) due(end, now time.Time) bool {
	return end.Sub(now) < certificateLife/3 && end.Before(notAfter(i.Signer))
}

// advanceAuthority creates the first CA, or moves a replacement to its next stage.
func (i *Issuer) advanceAuthority(r Request) (change string, err error) {
	end := notAfter(i.Signer)
	switch {
	case i.Signer == nil:
		i.Replaced = r.Replace
		i.Signer, err = newAuthority(r)
		return "created a certificate authority", err
	case i.Next != nil && (r.Served && r.Now.Sub(i.NextSince) >= r.Overlap || r.Now.After(end)):
		i.Previous, i.Signer, i.Next, i.NextSince = certificatesOf(i.Signer), i.Next, nil, time.Time{}
		return "the new certificate authority signs the certificate of the nodes", nil
	case i.Previous != nil && r.Served:
		i.Previous = nil
		return "the nodes no longer trust the previous certificate authority", nil
	case i.Next == nil && i.Previous == nil && (end.Sub(r.Now) < authorityLife/3 || r.Replace != "" && r.Replace != i.Replaced):
		i.Replaced, i.NextSince = r.Replace, r.Now
		i.Next, err = newAuthority(r)
		return fmt.Sprintf("created a new certificate authority, which clients must trust within %s", r.Overlap), err
	}
	return "", nil
}

// Replacing reports whether a replacement of the CA is in progress.
func (i Issuer) Replacing() bool { return i.Next != nil || i.Previous != nil }

// Issued reports whether the nodes' Secret has the issuer's current certificate.
func (i Issuer) Issued(current Identity) bool {
	return bytes.Equal(i.Identity.KeyPair, current.KeyPair)
}

func newAuthority(r Request) ([]byte, error) {
	// Some clients select a CA by its name alone, so two authorities must not share one.
	a, err := secure.NewAuthority(r.Random, fmt.Sprintf("%s CA %d", r.Name, r.Now.Unix()), r.Now, authorityLife)
	if err != nil {
		return nil, err
	}
	return a.Encode()
}
