import { type ReactNode, useCallback, useMemo } from 'react';
import { Button, Link, RouterProvider } from 'react-aria-components';
import type { GetSessionResponse } from '../../proto/generated/ichor/v1/service_pb.ts';
import { api, isRefusal } from './api/client.ts';
import { SessionStore } from './api/connection.ts';
import { usePoll } from './api/hooks.ts';
import { lastRejection, signOut, useToken } from './api/token.ts';
import { ClusterPage } from './clusters/cluster-page.tsx';
import { ClustersPage } from './clusters/clusters-page.tsx';
import { Empty, Page } from './components/layout.tsx';
import { Loaded } from './components/loaded.tsx';
import { ThemeButton } from './components/theme-button.tsx';
import { OperationPage } from './operation/operation-page.tsx';
import { PoliciesPage } from './policies/policies-page.tsx';
import { navigate, routeOf, usePath } from './routes.ts';
import { SignIn } from './sign-in.tsx';

export function App(): ReactNode {
  const token = useToken();
  return (
    <RouterProvider navigate={navigate}>
      {token === null ? (
        <Shell>
          <SignIn error={lastRejection()} />
        </Shell>
      ) : (
        <SignedIn key={token} />
      )}
    </RouterProvider>
  );
}

function SignedIn(): ReactNode {
  const session = usePoll(
    useCallback((signal: AbortSignal) => api.getSession({}, { signal }), []),
    30_000,
  );
  const path = usePath();
  const { data, error } = session;
  if (error !== undefined && isRefusal(error))
    return (
      <Shell>
        <SignIn error={error} />
      </Shell>
    );
  return (
    <Shell session={data}>
      {data === undefined ? (
        <Page title="Connecting">
          <Loaded remote={session}>{() => null}</Loaded>
          {error !== undefined && (
            <p>
              <Button className="button" onPress={signOut}>
                Back to sign-in
              </Button>
            </p>
          )}
        </Page>
      ) : (
        <CurrentPage key={path} path={path} hasNamespaces={data.store === 'kubernetes'} />
      )}
    </Shell>
  );
}

function CurrentPage({ path, hasNamespaces }: { path: string; hasNamespaces: boolean }): ReactNode {
  const route = useMemo(() => routeOf(path), [path]);
  switch (route.page) {
    case 'clusters':
      return <ClustersPage hasNamespaces={hasNamespaces} />;
    case 'policies':
      return <PoliciesPage />;
    case 'cluster':
      return <ClusterPage target={route.target} />;
    case 'operation':
      return <OperationPage target={route.target} />;
    case 'unknown':
      return (
        <Page title="Page not found">
          <Empty title="There is no page at this address">
            <Link href="/">Go to the clusters</Link>
          </Empty>
        </Page>
      );
  }
}

function Sections(): ReactNode {
  const { page } = routeOf(usePath());
  return (
    <nav aria-label="Sections" className="sections">
      <Link href="/" aria-current={page !== 'policies' && page !== 'unknown'}>
        Clusters
      </Link>
      <Link href="/policies" aria-current={page === 'policies'}>
        Policies
      </Link>
    </nav>
  );
}

function Shell({ session, children }: { session?: GetSessionResponse | undefined; children: ReactNode }): ReactNode {
  return (
    <>
      <header className="top-bar">
        <Link href="/" className="brand">
          <img src="/icon.svg" alt="" width="24" height="24" />
          Ichor
        </Link>
        {session?.store === 'kubernetes' && <Sections />}
        <span className="version">{session?.version}</span>
        <span className="user">{session?.user}</span>
        <ThemeButton />
        {session?.store === 'kubernetes' && (
          <Button className="button" onPress={signOut}>
            Sign out
          </Button>
        )}
      </header>
      <main>
        <SessionStore value={session?.store}>{children}</SessionStore>
      </main>
    </>
  );
}
