import { expect, it } from 'vitest';
import { readGuests } from './guests.ts';

const configWith = (...documents) => ['machine: {}', ...documents.map((each) => `{${each}}`)].join('\n---\n');

it('names the virtual machines that are not stopped, the containers and the tmpfs volumes', () => {
  const config = configWith(
    'kind: VirtualMachineConfig, name: router, powerState: running',
    'kind: VirtualMachineConfig, name: paused, powerState: suspended',
    'kind: VirtualMachineConfig, name: spare, powerState: stopped',
    'kind: ContainerConfig, name: dns',
    'kind: UserVolumeConfig, name: ram, volumeType: tmpfs',
    'kind: UserVolumeConfig, name: disk',
  );

  expect(readGuests(config)).toEqual({
    virtualMachines: ['router', 'paused'],
    containers: ['dns'],
    tmpfsVolumes: ['ram'],
  });
});

it('finds none in a config that only mentions them', () => {
  expect(readGuests(`# ContainerConfig\n${configWith('kind: UserVolumeConfig, name: tmpfs')}`)).toBeUndefined();
});
