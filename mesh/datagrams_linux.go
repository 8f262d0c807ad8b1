package mesh

import (
	"encoding/binary"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

// Package net announces each system call to Go's scheduler. That wakes the monitor thread, which may hand
// the processor to yet another thread, and costs a lone packet as much as the call. The socket never
// blocks, so the calls in this file are not announced.

// mmsghdr is one element of the argument of recvmmsg.
type mmsghdr struct {
	unix.Msghdr
	size uint32
}

// datagramReader reads several datagrams with one system call. It is for one goroutine.
type datagramReader struct {
	socket  syscall.RawConn
	try     func(fd uintptr) bool // the method tryRead, stored to avoid an allocation for each read
	into    []ipv4.Message
	headers [receiveRuns]mmsghdr
	vectors [receiveRuns]unix.Iovec
	names   [receiveRuns]unix.RawSockaddrInet6 // large enough for IPv4 too
	senders map[unix.RawSockaddrInet6]*net.UDPAddr
	n       int
	errno   syscall.Errno
}

// maxSenders bounds the addresses that a reader keeps, to spare each packet an allocation.
const maxSenders = 1024

// newDatagramReader takes receiveRuns messages with one buffer each.
func newDatagramReader(socket syscall.RawConn, into []ipv4.Message) *datagramReader {
	r := &datagramReader{socket: socket, into: into, senders: map[unix.RawSockaddrInet6]*net.UDPAddr{}}
	r.try = r.tryRead
	for i, m := range into {
		r.vectors[i].Base = &m.Buffers[0][0]
		r.vectors[i].SetLen(len(m.Buffers[0]))
		r.prepare(i)
	}
	return r
}

// prepare resets what the kernel changes.
func (r *datagramReader) prepare(i int) {
	h, oob := &r.headers[i], r.into[i].OOB
	h.Name, h.Namelen = (*byte)(unsafe.Pointer(&r.names[i])), unix.SizeofSockaddrInet6
	h.Iov, h.Iovlen = &r.vectors[i], 1
	h.Control = &oob[0]
	h.SetControllen(len(oob))
}

// read waits for datagrams, and returns how many messages it has filled.
func (r *datagramReader) read() (int, error) {
	if err := r.socket.Read(r.try); err != nil {
		return 0, err
	}
	if r.errno != 0 {
		return 0, &net.OpError{Op: "read", Net: "udp", Err: os.NewSyscallError("recvmmsg", r.errno)}
	}
	for i := range r.n {
		h, m := &r.headers[i], &r.into[i]
		m.N, m.NN, m.Flags = int(h.size), int(h.Controllen), int(h.Flags)
		m.Addr = r.sender(&r.names[i])
		r.prepare(i)
	}
	return r.n, nil
}

func (r *datagramReader) tryRead(fd uintptr) bool {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&r.headers)), receiveRuns, unix.MSG_DONTWAIT, 0, 0)
	r.n, r.errno = int(n), errno
	return errno != unix.EAGAIN
}

func (r *datagramReader) sender(name *unix.RawSockaddrInet6) *net.UDPAddr {
	if addr := r.senders[*name]; addr != nil {
		return addr
	}
	if len(r.senders) >= maxSenders {
		clear(r.senders)
	}
	addr := &net.UDPAddr{Port: int(binary.BigEndian.Uint16(portOf(name)))}
	if name.Family == unix.AF_INET {
		addr.IP = slices.Clone(asInet4(name).Addr[:])
	} else {
		addr.IP, addr.Zone = slices.Clone(name.Addr[:]), zoneName(int(name.Scope_id))
	}
	r.senders[*name] = addr
	return addr
}

func zoneName(index int) string {
	if index == 0 {
		return ""
	}
	if link, err := net.InterfaceByIndex(index); err == nil {
		return link.Name
	}
	return strconv.Itoa(index)
}

func asInet4(name *unix.RawSockaddrInet6) *unix.RawSockaddrInet4 {
	return (*unix.RawSockaddrInet4)(unsafe.Pointer(name))
}

// portOf returns the bytes of the port, which has the same place in both families.
func portOf(name *unix.RawSockaddrInet6) []byte { return (*[2]byte)(unsafe.Pointer(&name.Port))[:] }

// sending is one call of sendmsg.
type sending struct {
	try    func(fd uintptr) // the method trySend, stored to avoid an allocation for each packet
	header unix.Msghdr
	vector unix.Iovec
	name   unix.RawSockaddrInet6
	sent   bool
}

var sendings = sync.Pool{New: func() any {
	s := new(sending)
	s.try = s.trySend
	return s
}}

func (s *sending) trySend(fd uintptr) {
	_, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&s.header)), unix.MSG_DONTWAIT)
	s.sent = errno == 0
}

// sendNow reports whether it has sent b. It leaves waits, errors and addresses with a zone to package net.
func sendNow(socket syscall.RawConn, b, oob []byte, to *net.UDPAddr) bool {
	if to.Zone != "" || len(to.IP) == 0 {
		return false
	}
	s := sendings.Get().(*sending)
	if ip := to.IP.To4(); ip != nil { // a socket for both families takes this form too
		s.name.Family = unix.AF_INET
		copy(asInet4(&s.name).Addr[:], ip)
	} else {
		s.name.Family = unix.AF_INET6
		copy(s.name.Addr[:], to.IP)
	}
	binary.BigEndian.PutUint16(portOf(&s.name), uint16(to.Port))
	s.vector.Base = unsafe.SliceData(b)
	s.vector.SetLen(len(b))
	s.header.Name, s.header.Namelen = (*byte)(unsafe.Pointer(&s.name)), unix.SizeofSockaddrInet6
	s.header.Iov, s.header.Iovlen = &s.vector, 1
	s.header.Control = unsafe.SliceData(oob)
	s.header.SetControllen(len(oob))
	sent := socket.Control(s.try) == nil && s.sent
	*s = sending{try: s.try}
	sendings.Put(s)
	return sent
}
