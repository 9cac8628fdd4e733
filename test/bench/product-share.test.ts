import { expect, it } from 'vitest';
import { productShare } from './product-share.ts';

function aFrame(id: number, url: string, hitCount: number, children: number[] = []) {
  return { id, hitCount, children, callFrame: { url, functionName: '', scriptId: '', lineNumber: 0, columnNumber: 0 } };
}

it("a CPU profile counts time in a shared package as Ichor's or the simulator's, depending on which called the package", () => {
  const nodes = [
    aFrame(1, '', 40, [2]),
    aFrame(2, 'ichor/internal/engine/observe/observe.ts', 20, [3]),
    aFrame(3, 'ichor/pkg/kube/lists.ts', 5, [4]),
    aFrame(4, 'ichor/internal/simulator/kube-api.ts', 28, [5]),
    aFrame(5, 'ichor/pkg/kube/selectors.ts', 7),
  ];

  expect(productShare(nodes, 'ichor/')).toBe(0.25);
});
