package seatgrid

import (
	"context"
	"math"
	"runtime"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

const maxMessageBytes = 256 << 10

// A pipeline sends the concurrent commands for one node together, and matches the replies by tag.
// It has its own connection, so that a large read cannot delay holds.
type pipeline struct {
	// ctx ends when the node is closed.
	ctx     context.Context
	address string
	dialer  *dialer
	options Options
	hasWork chan struct{}

	mu       sync.Mutex
	waiting  []*slot
	inFlight map[uint32]*slot
	tag      uint32
	running  bool
	// silentSince is when the first command after the last reply was sent.
	silentSince time.Time
	endStream   context.CancelFunc
}

// A slot is one attempt at a command.
type slot struct {
	// command is an encoded PipelineCommand without the fields of an attempt.
	command     []byte
	resent      bool
	traceparent string
	// done is closed once reply or failure is set.
	done chan struct{}

	// The pipeline's mutex guards the remaining fields.

	// until is the call's deadline while the command waits, and the attempt's once it is sent.
	until    time.Time
	tag      uint32
	sent     bool
	finished bool
	reply    *pb.PipelineReply
	failure  *failure
}

func (s *slot) finish(reply *pb.PipelineReply, f *failure) {
	if !s.finished {
		s.reply, s.failure, s.finished = reply, f, true
		close(s.done)
	}
}

func newPipeline(ctx context.Context, address string, dialer *dialer, options Options) *pipeline {
	return &pipeline{
		ctx: ctx, address: address, dialer: dialer, options: options,
		hasWork: make(chan struct{}, 1), inFlight: map[uint32]*slot{},
	}
}

func (p *pipeline) submit(
	ctx context.Context, command []byte, resent bool, deadline time.Time,
) (*pb.PipelineReply, *failure) {
	s := &slot{
		command: command, resent: resent, traceparent: traceparent(ctx),
		done: make(chan struct{}), until: deadline,
	}
	p.mu.Lock()
	p.waiting = append(p.waiting, s)
	if !p.running {
		p.running = true
		go p.run()
	}
	p.mu.Unlock()
	signal(p.hasWork)

	timer := time.NewTimer(min(p.options.AttemptTimeout, time.Until(deadline)))
	defer timer.Stop()
	for {
		select {
		case <-s.done:
			return s.reply, s.failure
		case <-ctx.Done():
			p.abandon(s, true)
		case <-timer.C:
			if left := p.abandon(s, false); left > 0 {
				timer.Reset(left)
			}
		}
	}
}

// abandon fails a slot. If it has been sent and has time left, it only returns that time, unless
// forced. A command that is still waiting fails, so that its call can choose a node again.
func (p *pipeline) abandon(s *slot, force bool) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.sent || s.finished {
		s.finish(nil, unsent("%s did not accept the command in time", p.address))
		return 0
	}
	if left := time.Until(s.until); left > 0 && !force {
		return left
	}
	s.finish(nil, lost("%s did not reply in time", p.address))
	delete(p.inFlight, s.tag)
	signal(p.hasWork)
	limit := max(p.options.ConnectTimeout, p.options.AttemptTimeout)
	if !p.silentSince.IsZero() && time.Since(p.silentSince) >= limit {
		p.endStream()
	}
	return 0
}

// run opens one stream after another, as long as commands are waiting.
func (p *pipeline) run() {
	for failures := 0; ; failures++ {
		f, wasAccepted := p.serve()
		if wasAccepted {
			failures = 0
		}
		p.failAll(f)
		sleep(p.ctx, backoff(failures))
		p.mu.Lock()
		running := len(p.waiting) > 0
		p.running = running
		p.mu.Unlock()
		if !running {
			return
		}
	}
}

func (p *pipeline) serve() (f *failure, wasAccepted bool) {
	conn, f := p.dialer.dial(p.address)
	if f != nil {
		return f, false
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()

	// Commands wait until the node has accepted the stream, so that a rejection leaves no doubt.
	opening := time.AfterFunc(p.options.ConnectTimeout, cancel)
	kind := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream, f := conn.open(ctx, pb.Inventory_Pipeline_FullMethodName, kind)
	if f == nil {
		_, f = conn.accepted(stream)
	}
	if !opening.Stop() {
		return unsent("%s did not accept the connection in time", p.address), false
	}
	if f != nil {
		return f, false
	}
	p.mu.Lock()
	p.endStream, p.silentSince = cancel, time.Time{}
	p.mu.Unlock()

	written := make(chan struct{})
	go func() {
		defer close(written)
		p.write(ctx, stream)
	}()
	for f == nil {
		response := &pb.PipelineResponse{}
		if f = conn.receive(stream, response); f == nil {
			p.deliver(response.Replies)
		}
	}
	cancel()
	<-written
	return f, true
}

func (p *pipeline) write(ctx context.Context, stream grpc.ClientStream) {
	for {
		if request := p.nextRequest(); len(request) > 0 {
			// The reader gets the cause.
			if stream.SendMsg(request) != nil {
				return
			}
			continue
		}
		select {
		case <-p.hasWork:
			// A message costs far more than a command, so let the other ready callers add theirs.
			runtime.Gosched()
		case <-ctx.Done():
			return
		}
	}
}

// nextRequest encodes waiting commands as a PipelineRequest.
func (p *pipeline) nextRequest() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	var request, fields []byte
	now, attempt := time.Now(), &pb.PipelineCommand{}
	for len(p.waiting) > 0 && len(p.inFlight) < p.options.Window {
		s := p.waiting[0]
		if len(request) > 0 && len(request)+len(s.command) > maxMessageBytes {
			break
		}
		p.waiting[0], p.waiting = nil, p.waiting[1:]
		left := min(s.until.Sub(now), p.options.AttemptTimeout)
		if s.finished || left <= 0 {
			continue
		}
		p.tag++
		s.tag, s.sent, s.until = p.tag, true, now.Add(left)
		p.inFlight[s.tag] = s

		// Concatenating two encoded messages merges their fields.
		attempt.Tag, attempt.Resent, attempt.Traceparent = s.tag, s.resent, s.traceparent
		attempt.TimeoutMs = uint32(min(left.Milliseconds()+1, math.MaxUint32))
		fields, _ = proto.MarshalOptions{}.MarshalAppend(fields[:0], attempt)
		request = protowire.AppendTag(request, 1, protowire.BytesType)
		request = protowire.AppendVarint(request, uint64(len(s.command)+len(fields)))
		request = append(append(request, s.command...), fields...)
	}
	if len(request) > 0 && p.silentSince.IsZero() {
		p.silentSince = now
	}
	return request
}

func (p *pipeline) deliver(replies []*pb.PipelineReply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silentSince = time.Time{}
	for _, reply := range replies {
		s, ok := p.inFlight[reply.Tag]
		if !ok {
			continue
		}
		delete(p.inFlight, reply.Tag)
		if problem := reply.GetProblem(); problem != nil {
			s.finish(nil, &failure{Problem: problem})
		} else {
			s.finish(reply, nil)
		}
	}
	if len(p.waiting) > 0 {
		signal(p.hasWork)
	}
}

func (p *pipeline) failAll(f *failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.inFlight {
		s.finish(nil, lost("%s", describe(f.Problem)))
	}
	for _, s := range p.waiting {
		s.finish(nil, f.beforeSending())
	}
	clear(p.inFlight)
	p.waiting = nil
}
