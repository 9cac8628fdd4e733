import { type Context, settledSince } from '../../context.ts';
import { type Decision, waitFor, waitOut } from '../../decision.ts';
import { hold, unreadable } from '../../hold.ts';
import { short } from '../targets/descriptor.ts';
import { conditionOf, setCondition } from './condition.ts';

/**
 * Extension API servers get two minutes to read the new aggregator CA from extension-apiserver-authentication before it
 * signs the front-proxy certificate. A condition stores the time, so it survives a restart.
 */
export function aggregatorSettled(context: Context): Decision | undefined {
  const target = context.targets.find((each) => each.published === 'requestheader');
  const material = target === undefined ? undefined : context.material[target.name];
  const reading = context.observation.kubernetes.authentication;
  if (material === undefined || reading === undefined)
    return waitFor({ reason: 'SettlingAggregator', message: 'reading extension-apiserver-authentication' });
  if (!reading.known) return unreadable(context, 'extension-apiserver-authentication', reading);
  const published = reading.value.present && reading.value.requestheader.includes(material.new.fingerprint);
  const condition = conditionOf(context, 'AggregatorAccepted');
  const message = published
    ? `extension-apiserver-authentication holds the new aggregator CA ${short(material.new.fingerprint)}`
    : `extension-apiserver-authentication does not hold the new aggregator CA ${short(material.new.fingerprint)} yet`;
  if ((condition?.status === 'True') !== published)
    return setCondition('AggregatorAccepted', published, { reason: 'SettlingAggregator', message });
  if (!published) return hold(context, { reason: 'SettlingAggregator', message });
  const left = context.settings.aggregatorSettleMs - settledSince(context, condition?.lastTransitionTime);
  if (left <= 0) return undefined;
  const waiting = `${message}; extension API servers have ${Math.ceil(left / 1000)} s more to read it`;
  return waitOut({ reason: 'SettlingAggregator', message: waiting }, left);
}
