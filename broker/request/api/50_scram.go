package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/request/server"
)

// describeScram handles DescribeUserScramCredentials (key 50, KIP-554). It lists the users that
// have credentials and never returns the credentials.
func (h *Handler) describeScram(_ *server.Request, r *kmsg.DescribeUserSCRAMCredentialsRequest) kmsg.Response {
	return describeScram(h.cfg.Manager.Image(), r)
}

func describeScram(img *metaimage.Image, r *kmsg.DescribeUserSCRAMCredentialsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	at := map[string]int{}
	twice := map[string]bool{}
	for _, u := range r.Users {
		if _, ok := at[u.Name]; ok {
			twice[u.Name] = true
			continue
		}
		at[u.Name] = len(resp.Results)
		resp.Results = append(resp.Results, scramResult(u.Name))
	}
	all := len(r.Users) == 0
	for c := range img.Scrams() {
		i, ok := at[c.Name]
		if !ok && !all {
			continue
		}
		if !ok {
			i = len(resp.Results)
			at[c.Name] = i
			resp.Results = append(resp.Results, scramResult(c.Name))
		}
		resp.Results[i].CredentialInfos = append(resp.Results[i].CredentialInfos, scramInfo(c))
	}
	for i := range resp.Results {
		res := &resp.Results[i]
		switch {
		case twice[res.User]:
			res.ErrorCode, res.ErrorMessage = int16(kafka.ErrDuplicateResource), ptr("Cannot describe SCRAM credentials for the same user twice in a single request: "+res.User)
			res.CredentialInfos = nil
		case len(res.CredentialInfos) == 0:
			res.ErrorCode, res.ErrorMessage = int16(kafka.ErrResourceNotFound), ptr("Attempt to describe a user credential that does not exist: "+res.User)
		}
	}
	return resp
}

func scramResult(user string) kmsg.DescribeUserSCRAMCredentialsResponseResult {
	res := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
	res.User = user
	return res
}

func scramInfo(c *metarecord.UserScramCredential) kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo {
	info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
	info.Mechanism, info.Iterations = c.Mechanism, c.Iterations
	return info
}
