package guidestest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"imroute/testdata/kit/wait"
)

// connectDevice connects a device that answers each command with its text. The result counts those commands.
func (l *lab) connectDevice(name string, at netip.Addr) *atomic.Int32 {
	conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(at, 9000).String(), wait.Patience)
	l.check(err)
	send := func(frame []byte) {
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(frame))), frame...)) // the reader notices a failure
	}
	send([]byte(name))
	commands := new(atomic.Int32)
	var reader sync.WaitGroup
	l.Cleanup(func() {
		_ = conn.Close()
		reader.Wait()
	})
	reader.Go(func() {
		var length uint16
		for binary.Read(conn, binary.BigEndian, &length) == nil {
			frame := make([]byte, length)
			if _, err := io.ReadFull(conn, frame); err == nil {
				commands.Add(1)
				send(frame)
			}
		}
	})
	return commands
}

func (l *lab) storeCommand(host string) {
	l.await("laptop", "curl -fs -d precious '"+host+":8000/pump?key=1' && echo stored", "^stored")
}

// expectStoredCommand connects the device at one instance, and calls it through another one.
func (l *lab) expectStoredCommand(at netip.Addr, through string) {
	commands := l.connectDevice("pump", at)
	l.await("laptop", "curl -fs -d hello "+through+":8000/pump", "^hello")
	if got := commands.Load(); got != 2 {
		l.Errorf("the device has got %d commands, want the stored one and the request", got)
	}
}

func gatewayOnMachines(l *lab) {
	l.deployOnMachines("gateway")
	l.storeCommand("d")
	l.connectDevice("meter", address(4))
	l.await("laptop", "curl -fs -d before a:8000/meter", "^before")

	l.run("laptop", l.deployStep("gateway", "Deploy to the machines"))
	l.run("laptop", "curl -fs -d after c:8000/meter", "^after") // the guest has kept the device's only connection
	l.expectStoredCommand(address(2), "d")
	l.run("d", "systemctl stop gateway")
	for _, host := range []string{"a", "b", "c", "d"} {
		l.run(host, journal+" | grep '^exited' | xargs", "^exited with 0$")
	}
}

func gatewayInPods(l *lab) {
	l.deployInPods("gateway")
	l.storeCommand("pod-0")

	l.run("laptop", l.deployStep("gateway", "Deploy and scale the guests")+"kubectl rollout status deployment/gateway")
	l.run("laptop", "kubectl scale deployment/gateway --replicas=3")
	for i := range 3 {
		l.connectDevice(fmt.Sprint("meter-", i), address(10+i))
		l.await("laptop", fmt.Sprintf("curl -fs -d before pod-0:8000/meter-%d", i), "^before")
	}
	l.run("laptop", l.deployStep("gateway", "Restart the nodes"))
	for i := range 3 { // the guests have kept the devices' only connections
		l.run("laptop", fmt.Sprintf("curl -fs -d after pod-1:8000/meter-%d", i), "^after")
		l.run(fmt.Sprint("imroute-", i), journal, "^exited with 0")
	}
	l.expectStoredCommand(address(12), "pod-0")
}
