// Command link joins two new tap devices with a delay and a rate limit. Unlike netem, it needs no kernel module.
// It prints a line when the devices exist, and removes them when its standard input closes.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"syscall"
	"time"
	"unsafe"
)

var (
	delay   = flag.Duration("delay", 0, "time in each direction")
	mbit    = flag.Float64("mbit", 50, "megabits per second in each direction")
	backlog = flag.Duration("backlog", 100*time.Millisecond, "drop what would wait longer for the wire")
)

type packet struct {
	content []byte
	arrival time.Time
}

func main() {
	flag.Parse()
	ends := []int{openTap(flag.Arg(0)), openTap(flag.Arg(1))}
	for i, end := range ends {
		wire := make(chan packet, 50_000)
		go transmit(end, wire)
		go deliver(wire, ends[1-i])
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
}

func openTap(name string) int {
	device, err := syscall.Open("/dev/net/tun", syscall.O_RDWR, 0)
	if err != nil {
		log.Fatalf("cannot open /dev/net/tun: %v", err)
	}
	ifreq := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TAP | syscall.IFF_NO_PI}
	copy(ifreq.name[:], name)
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(device), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&ifreq)))
	if errno != 0 {
		log.Fatalf("cannot create %s: %v", name, errno)
	}
	return device
}

func transmit(device int, wire chan<- packet) {
	buffer := make([]byte, 65_536)
	var busyUntil time.Time
	for {
		size, err := syscall.Read(device, buffer)
		if err == syscall.EINTR {
			continue
		} else if err != nil {
			log.Fatalf("cannot read a frame: %v", err)
		}
		now := time.Now()
		if wait := max(0, busyUntil.Sub(now)); wait <= *backlog {
			busyUntil = now.Add(wait + time.Duration(float64(size*8) / *mbit * float64(time.Microsecond)))
			wire <- packet{bytes.Clone(buffer[:size]), busyUntil.Add(*delay)}
		}
	}
}

func deliver(wire <-chan packet, device int) {
	for each := range wire {
		time.Sleep(time.Until(each.arrival))
		// A device that is not up yet loses the frame, as a real one would.
		syscall.Write(device, each.content)
	}
}
