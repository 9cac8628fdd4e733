package etcd

import (
	"context"

	"github.com/cosi-project/runtime/pkg/controller"
	"github.com/cosi-project/runtime/pkg/safe"
	"go.uber.org/zap"

	"github.com/siderolabs/talos/internal/app/machined/pkg/system"
	"github.com/siderolabs/talos/pkg/machinery/resources/etcd"
)

// RestartController restarts the etcd service when the set of CAs in its files changes. It asks no other member.
type RestartController struct {
	started string
}

func (*RestartController) Name() string { return "etcd.RestartController" }

func (*RestartController) Inputs() []controller.Input {
	return []controller.Input{{Namespace: etcd.NamespaceName, Type: etcd.PKIStatusType, Kind: controller.InputWeak}}
}

func (*RestartController) Outputs() []controller.Output {
	return []controller.Output{{Type: etcd.StartedType, Kind: controller.OutputExclusive}}
}

func (c *RestartController) Run(ctx context.Context, r controller.Runtime, _ *zap.Logger) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.EventCh():
		}

		files, err := safe.ReaderGetByID[*etcd.PKIStatus](ctx, r, etcd.PKIID)
		if err != nil || files.TypedSpec().CAs == c.started {
			continue
		}

		if err = c.load(ctx, r, files.TypedSpec().CAs); err != nil {
			return err
		}
	}
}

// load reports the new CAs between the stop and the start. At boot, Talos itself starts etcd with the first files.
func (c *RestartController) load(ctx context.Context, r controller.Runtime, cas string) error {
	services, isBoot := system.Services(nil), c.started == ""

	if !isBoot {
		if err := services.Stop(ctx, "etcd"); err != nil {
			return err
		}
	}

	c.started = cas

	err := safe.WriterModify(ctx, r, etcd.NewStarted(), func(started *etcd.Started) error {
		started.TypedSpec().CAs = cas

		return nil
	})
	if err != nil || isBoot {
		return err
	}

	return services.Start("etcd")
}
