package node

import (
	"encoding/binary"
	"net"
	"strconv"

	"golang.org/x/sys/unix"
)

// socketID is the kernel's inet_diag_sockid; see sock_diag(7).
type socketID struct {
	FromPort, ToPort [2]byte // big-endian
	From, To         [16]byte
	Interface        uint32
	Cookie           uint64
}

// socketRequest is a netlink message with an inet_diag_req_v2.
type socketRequest struct {
	Header                          unix.NlMsghdr
	Family, Protocol, Extensions, _ uint8
	States                          uint32
	ID                              socketID
}

// socketResponse is a netlink message with an inet_diag_msg.
type socketResponse struct {
	Header unix.NlMsghdr
	_      [4]uint8
	ID     socketID
	_      [4]uint32
	Inode  uint32
}

// socketInode returns the inode of the socket that connects two IPv4 addresses, or "". It looks up only that
// socket. A scan of /proc/net/tcp is so slow on a busy host that peers time out, and their retries then slow it more.
func socketInode(from, to *net.TCPAddr) string {
	request := socketRequest{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, States: ^uint32(0), ID: socketID{Cookie: ^uint64(0)}}
	request.Header = unix.NlMsghdr{Len: uint32(binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(request.ID.FromPort[:], uint16(from.Port))
	binary.BigEndian.PutUint16(request.ID.ToPort[:], uint16(to.Port))
	copy(request.ID.From[:], from.IP.To4())
	copy(request.ID.To[:], to.IP.To4())
	message, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return ""
	}
	var response socketResponse
	_, err = binary.Decode(askKernel(message), binary.NativeEndian, &response)
	if err != nil || response.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return ""
	}
	return strconv.FormatUint(uint64(response.Inode), 10)
}

// askKernel returns the response to a sock_diag request, or nil.
func askKernel(request []byte) []byte {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Close(fd) }()
	_, err = unix.Write(fd, request)
	if err != nil {
		return nil
	}
	response := make([]byte, 1024)
	n, err := unix.Read(fd, response)
	if err != nil {
		return nil
	}
	return response[:n]
}
